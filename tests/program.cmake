# The `ashlar` program as a process. Each tests/program/test_NAME.py is the CTest entry
# program-NAME; a file with tests marked `long` is also program-NAME-long.
if(NOT ASHLAR_TOOLS)
  return()
endif()

set(program_environment ASHLAR_PROGRAM=$<TARGET_FILE:ashlar_program> PYTHONDONTWRITEBYTECODE=1
  PYTEST_DISABLE_PLUGIN_AUTOLOAD=1)
if(ASHLAR_SANITIZE)
  list(APPEND program_environment ASHLAR_SANITIZED=1)
endif()

file(GLOB program_tests CONFIGURE_DEPENDS program/test_*.py)
foreach(file IN LISTS program_tests)
  string(REGEX REPLACE ".*/test_(.*)\\.py$" "program-\\1" name ${file})
  file(STRINGS ${file} only_long REGEX "^pytestmark = pytest\\.mark\\.long")
  if(NOT only_long)
    ashlar_pytest(${name} ${file} -m "not long")
    set_tests_properties(${name} PROPERTIES TIMEOUT 900 ENVIRONMENT "${program_environment}"
      ASHLAR_PROGRAM ashlar_program)
    ashlar_sanitize(tools ${name})
  endif()
  file(STRINGS ${file} long_marks REGEX "mark\\.long")
  if(long_marks)
    ashlar_pytest(${name}-long ${file} -m long)
    set_tests_properties(${name}-long PROPERTIES TIMEOUT 3000 LABELS long
      ENVIRONMENT "${program_environment}")
  endif()
endforeach()
