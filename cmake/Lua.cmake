# The target ashlar_dep_lua: LuaJIT and Lua CJSON, for the server's scripts. Include it after
# Dependencies.cmake.
ashlar_dependency(luajit luajit)

# The build of Lua CJSON for Lua 5.1 names no Lua library of its own, so it binds to LuaJIT. The
# package lua-cjson has only the versioned file name.
find_library(ASHLAR_CJSON_LIBRARY NAMES lua5.1-cjson liblua5.1-cjson.so.0 REQUIRED)

add_library(ashlar_dep_lua INTERFACE)
target_link_libraries(ashlar_dep_lua INTERFACE ${ASHLAR_CJSON_LIBRARY} ashlar_dep_luajit)
