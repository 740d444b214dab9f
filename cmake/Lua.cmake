# The target ashlar_dep_lua: LuaJIT and Lua CJSON, for the server's scripts. Include it after
# Dependencies.cmake.
ashlar_dependency(luajit luajit)

# The build of Lua CJSON for Lua 5.1 names no Lua library of its own, so it binds to LuaJIT. The
# package lua-cjson has only the versioned file name; the library's own build installs cjson.so.
find_library(ASHLAR_CJSON_LIBRARY NAMES lua5.1-cjson liblua5.1-cjson.so.0 cjson.so
  PATH_SUFFIXES lua/5.1 REQUIRED)

add_library(ashlar_dep_lua INTERFACE)
# cjson.so has no soname, so CMake would turn its plain path into -lcjson.
string(REGEX REPLACE "^.*/cjson\\.so$" "-Wl,\\0" cjson ${ASHLAR_CJSON_LIBRARY})
target_link_libraries(ashlar_dep_lua INTERFACE ${cjson} ashlar_dep_luajit)
