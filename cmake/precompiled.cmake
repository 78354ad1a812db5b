# Precompiled headers.  Most files are small, and would spend a third of their time on the same includes, above all on the macros that
# declare events and tables.  So each file begins with one of the headers in precompiled/, chosen by its folder.
#
# Only optimised builds with gcc do this.  Lint and the sanitized build do not, and so find a file that lacks an include.
set(precompiled_log log statemachine net adapters products/phantom)
set(precompiled_roles roles sinks sinks/wasm views products/ledger/module products/storage products/compute bench)
set(precompiled_host services client products/audit products/ledger products/network products/storage/client products/compute/client
                     sdks/c apps tests/simulator)
set(precompiled_tests tests tests/phantom tests/fuzz)

# These have a name that one of the headers declares too.
set(not_precompiled apps/replay/progress.c products/compute/workload/workload.c)
list(TRANSFORM not_precompiled PREPEND ${PROJECT_SOURCE_DIR}/)

set(CMAKE_PCH_PROLOGUE "") # would make them system headers, without warnings

# A file must get the same code with the header as without it.  That is in doubt if it has flags of its own, or a macro before an include.
function(skip_unsuitable_sources target)
  get_target_property(folder ${target} SOURCE_DIR)
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.cc?$")
  foreach(source ${sources})
    get_filename_component(source ${source} ABSOLUTE BASE_DIR ${folder})
    get_source_file_property(flags ${source} DIRECTORY ${folder} COMPILE_OPTIONS)
    get_source_file_property(generated ${source} DIRECTORY ${folder} GENERATED)
    if(NOT flags AND NOT generated AND source MATCHES "\\.c$" AND NOT source IN_LIST not_precompiled)
      file(READ ${source} text) # several times as fast as file(STRINGS)
      string(REGEX MATCHALL "\n#(define|include [^\n]*\\.[ch][\">])" directives "\n${text}")
      if(NOT directives MATCHES "#define.*#include")
        continue()
      endif()
    endif()
    set_property(SOURCE ${source} DIRECTORY ${folder} PROPERTY SKIP_PRECOMPILE_HEADERS ON)
  endforeach()
endfunction()

# The header is compiled once for each level of optimisation that uses it.
function(precompile target header)
  get_target_property(options ${target} COMPILE_OPTIONS)
  list(FILTER options INCLUDE REGEX "^-O")
  list(POP_BACK options level)
  set(owner precompiled_${header}${level})
  if(NOT TARGET ${owner})
    file(CONFIGURE OUTPUT precompiled.c CONTENT "typedef int not_empty;\n")
    add_library(${owner} OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/precompiled.c)
    target_link_libraries(${owner} PRIVATE dsdn_build)
    target_include_directories(${owner} SYSTEM PRIVATE ${UV_INCLUDE_DIRS} ${SODIUM_INCLUDE_DIRS})
    target_compile_options(${owner} PRIVATE ${level})
    target_precompile_headers(${owner} PRIVATE <cmake/precompiled/${header}.h>) # no path of this clone, for the compiler cache
    set_property(TARGET ${owner} PROPERTY C_COMPILER_LAUNCHER ${PROJECT_SOURCE_DIR}/cmake/precompiled/with-checksum ${CMAKE_C_COMPILER_LAUNCHER})
  endif()
  target_precompile_headers(${target} REUSE_FROM ${owner})
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR})
  target_compile_options(${target} PRIVATE -fPIC) # programs have -fPIE, for which gcc would want another copy
  skip_unsuitable_sources(${target})
endfunction()

function(precompile_below directory)
  file(RELATIVE_PATH folder ${PROJECT_SOURCE_DIR} ${directory})
  get_property(targets DIRECTORY ${directory} PROPERTY BUILDSYSTEM_TARGETS)
  list(FILTER targets EXCLUDE REGEX "^(catalogue_|native_|vm_|dsdn-lan)") # these stand alone
  foreach(header log roles host tests)
    if(folder IN_LIST precompiled_${header})
      foreach(target ${targets})
        get_target_property(type ${target} TYPE)
        if(type MATCHES "EXECUTABLE|STATIC|OBJECT")
          precompile(${target} ${header})
        endif()
      endforeach()
    endif()
  endforeach()
  get_property(children DIRECTORY ${directory} PROPERTY SUBDIRECTORIES)
  foreach(child ${children})
    precompile_below(${child})
  endforeach()
endfunction()

precompile_below(${PROJECT_SOURCE_DIR})
