# shellcheck shell=bash
# Finds out what is installed without a package manager. scripts/dependencies sources it.

IFS=: read -ra prefixes <<<"${CMAKE_PREFIX_PATH-}"

has_program() { command -v "$1" >/dev/null; }

has_module() {
  local prefix path=${PKG_CONFIG_PATH-}
  for prefix in "${prefixes[@]}"; do
    path+=:$prefix/lib/pkgconfig:$prefix/lib64/pkgconfig:$prefix/share/pkgconfig
  done
  # cmake/AshlarPkgConfig.cmake explains the depth.
  PKG_CONFIG_MAXIMUM_TRAVERSE_DEPTH=3 PKG_CONFIG_PATH=$path pkg-config --exists "$1" 2>/dev/null
}

# has_file PATTERN…: whether any of them matches under a prefix that CMake searches.
has_file() {
  local prefix pattern
  for prefix in "${prefixes[@]}" /usr/local /usr; do
    for pattern; do
      if compgen -G "$prefix/$pattern" >/dev/null; then return 0; fi
    done
  done
  return 1
}

# python_runs CODE: with the Python that CMake chooses.
python_runs() {
  PATH=$(printf '%s/bin:' "${prefixes[@]}" /usr)$PATH python3 -c "$1" 2>/dev/null
}

# has_counterpart PACKAGE: whether the contents of that Debian package are installed. It checks what
# the build, the demos and the short suite need, and succeeds for any other package.
has_counterpart() {
  local name=${1%-dev}
  case $1 in
    binutils) has_program "${AR:-ar}" ;;
    pkg-config | redis-server) has_program "$1" ;;
    ninja-build) has_program ninja || has_program ninja-build ;;
    redis-tools) has_program redis-cli ;;
    golang-go) has_program go ;;
    golang-etcd-server-dev)
      [[ -d /usr/share/gocode/src/go.etcd.io/etcd/raft || -d ${GOPATH-}/src/go.etcd.io/etcd/raft ]]
      ;;
    libisal-dev | libxxhash-dev | liblz4-dev | libzstd-dev | libedit-dev) has_module "$name" ;;
    libmd-dev | libtommath-dev | liblzf-dev) has_module "$name" ;;
    libsimdjson-dev | libre2-dev | libfmt-dev | libspdlog-dev) has_module "${name#lib}" ;;
    libgtest-dev | libgmock-dev) has_module "${name#lib}" ;;
    libsnappy-dev) has_module snappy || has_file include/snappy.h ;;
    libicu-dev) has_module icu-i18n ;;
    nlohmann-json3-dev) has_module 'nlohmann_json >= 3.11' ;;
    libcli11-dev) has_module CLI11 ;;
    zlib1g-dev) has_module zlib ;;
    libssl-dev) has_module 'libssl >= 3' ;;
    libluajit-5.1-dev) has_module luajit ;;
    prometheus-cpp-dev) has_module prometheus-cpp-core ;;
    tao-pegtl-dev) has_file include/tao/pegtl.hpp ;;
    libasio-dev) has_file include/asio.hpp ;;
    libtomlplusplus-dev) has_file include/toml++/toml.h ;;
    libboost-dev) has_file include/boost/beast/http/parser.hpp ;;
    lua-cjson) has_file {'lib*','lib/*'}/{'liblua5.1-cjson.*',lua/5.1/cjson.so} ;;
    python3-dev) python_runs 'import sysconfig; open(sysconfig.get_path("include") + "/Python.h")' ;;
    python3-pytest | python3-redis | python3-hypothesis) python_runs "import ${1#python3-}" ;;
  esac
}
