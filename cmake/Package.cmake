# cpack -G DEB: one package with the library, the headers and the programs.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME ashlar)
set(CPACK_PACKAGE_CONTACT "The Ashlar authors")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
find_program(ASHLAR_SHLIBDEPS dpkg-shlibdeps)  # package dpkg-dev
if(ASHLAR_SHLIBDEPS)
  set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
endif()
set(CPACK_DEBIAN_PACKAGE_DEPENDS
  "libisal-dev, libxxhash-dev, liblz4-dev, libzstd-dev, libsnappy-dev, libsimdjson-dev, libre2-dev, libicu-dev, pkg-config")
# Makes dpkg run ldconfig for libashlar.so, and lets other packages compute their dependency on it.
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
include(CPack)
