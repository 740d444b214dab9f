# Guards the layers, and what else the compiler lets pass. Run by CTest:
#
#   cmake -D SOURCES=… -D BUILD=… -P tests/layers_test.cmake
#
# 1. No file includes "../…", the one way around the include roots of cmake/Layers.cmake.
# 2. The table between the marks <!-- layers --> and <!-- /layers --> in ARCHITECTURE.md is the one
#    that the build uses. Its rows: | `layer` | anything | layers it may include, by commas |
# 3. No loop of the engine goes over a part of a version that nothing holds: the temporary ends
#    before the first round, and only a race would show it.
# 4. Inside a layer, a file that is not a test includes only its own folder and the folders below.
# 5. Nothing uses LazyRE2. On newer systems it inlines calls to Abseil, which Ashlar does not link.
cmake_minimum_required(VERSION 4.4)
set(problems "")

# forbid(PATTERN COMPLAINT FILE…): each of the files with such a line is a problem.
function(forbid pattern complaint)
  foreach(file IN LISTS ARGN)
    file(STRINGS ${file} lines REGEX "${pattern}")
    if(lines)
      string(APPEND problems "  ${file} ${complaint}: ${lines}\n")
    endif()
  endforeach()
  set(problems "${problems}" PARENT_SCOPE)
endfunction()

file(GLOB_RECURSE files ${SOURCES}/src/*.h ${SOURCES}/src/*.cc ${SOURCES}/include/*.h
  ${SOURCES}/tools/*.h ${SOURCES}/tools/*.cc ${SOURCES}/tests/*.h ${SOURCES}/tests/*.cc
  ${SOURCES}/fuzz/*.h ${SOURCES}/fuzz/*.cc ${SOURCES}/bench/*.h ${SOURCES}/bench/*.cc)
forbid("^[ \t]*#[ \t]*include[ \t]*[\"<]\\.\\./" "goes around the layers" ${files})
forbid("LazyRE2" "would not link where RE2 uses Abseil" ${files})

file(GLOB_RECURSE engine_files ${SOURCES}/src/db/*.cc)
forbid("for \\(.* : .*current\\(\\)->" "loops over a version that may be gone" ${engine_files})

# folder_order(PATH LEVEL…): the levels of the folders in PATH, lowest first. A level lists folders
# that may not include each other, separated by commas; "." is PATH itself.
function(folder_order path)
  set(level 0)
  foreach(folders IN LISTS ARGN)
    string(REPLACE "," ";" folders ${folders})
    foreach(folder IN LISTS folders)
      set(level_of_${folder} ${level})
    endforeach()
    math(EXPR level "${level} + 1")
  endforeach()

  get_filename_component(layer ${path} NAME)
  set(root ${SOURCES}/${path})
  file(GLOB_RECURSE files RELATIVE ${root} ${root}/*.h ${root}/*.cc)
  list(FILTER files EXCLUDE REGEX "_test(_support)?\\.(cc|h)$")
  foreach(file IN LISTS files)
    top_folder(${file} own)
    if(NOT DEFINED level_of_${own})
      string(APPEND problems "  ${path}/${file} is in a folder that tests/layers_test.cmake does not place\n")
      continue()
    endif()
    file(STRINGS ${root}/${file} lines REGEX "^[ \t]*#[ \t]*include")
    foreach(line IN LISTS lines)
      # A file in PATH itself also finds "folder/x.h" without the name of the layer.
      if(line MATCHES "[\"<]${layer}/([^\">]+)")
        set(header ${CMAKE_MATCH_1})
      elseif(own STREQUAL "." AND line MATCHES "\"([^\"]+)\"")
        set(header ${CMAKE_MATCH_1})
        if(NOT EXISTS ${root}/${header})
          continue()
        endif()
      else()
        continue()
      endif()
      top_folder(${header} used)
      if(NOT used STREQUAL own AND NOT level_of_${used} LESS level_of_${own})
        string(APPEND problems "  ${path}/${file} includes ${layer}/${header}, which is not below it\n")
      endif()
    endforeach()
  endforeach()
  set(problems "${problems}" PARENT_SCOPE)
endfunction()

# top_folder(FILE OUTPUT): the first folder of a relative path, or "." if it has none.
function(top_folder file output)
  set(${output} . PARENT_SCOPE)
  if(file MATCHES "^([^/]+)/")
    set(${output} ${CMAKE_MATCH_1} PARENT_SCOPE)
  endif()
endfunction()

folder_order(src/env . posix,sim)
folder_order(src/table format storage,cache values .)
folder_order(src/db core memory log write background .)
folder_order(src/commands core data,script)
folder_order(src/raft bridge .)
folder_order(src/cluster model link commit span group driver control front gateway .)
folder_order(src/server state access run admin replica,io .)
folder_order(tools format,backend,server input output query,inspect,import migrate remote backup
  commands shell .)

# "name: dep, dep" for each layer, in the build's order.
file(STRINGS ${BUILD}/layers.txt built)
set(expected "")
foreach(line IN LISTS built)
  string(STRIP "${line}" line)
  list(APPEND expected "${line}")
endforeach()

set(printed "")
if(NOT EXISTS ${SOURCES}/ARCHITECTURE.md)
  string(APPEND problems "  there is no ARCHITECTURE.md\n")
else()
  file(READ ${SOURCES}/ARCHITECTURE.md text)
  # Lists split at semicolons, and brackets keep them from doing so.
  string(REGEX REPLACE "[][;]" "" text "${text}")
  if(text MATCHES "<!-- layers -->(.*)<!-- /layers -->")
    string(REPLACE "\n" ";" rows "${CMAKE_MATCH_1}")
    foreach(row IN LISTS rows)
      if(row MATCHES "^\\| *`([a-z_]+)` *\\|(.*\\|)? *([^|]*) *\\|$")
        set(name ${CMAKE_MATCH_1})
        string(REGEX REPLACE "[`–—-]" "" deps "${CMAKE_MATCH_3}")
        string(STRIP "${name}: ${deps}" line)
        list(APPEND printed "${line}")
      endif()
    endforeach()
  else()
    string(APPEND problems
      "  ARCHITECTURE.md has no table between <!-- layers --> and <!-- /layers -->\n")
  endif()
endif()

foreach(line IN LISTS expected)
  if(NOT line IN_LIST printed)
    string(APPEND problems "  the build has '${line}', ARCHITECTURE.md's table does not\n")
  endif()
endforeach()
foreach(line IN LISTS printed)
  if(NOT line IN_LIST expected)
    string(APPEND problems "  ARCHITECTURE.md's table has '${line}', the build does not\n")
  endif()
endforeach()

if(problems)
  message(FATAL_ERROR "The layers are not kept:\n${problems}")
endif()
