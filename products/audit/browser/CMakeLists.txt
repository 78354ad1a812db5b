# The verifier for browsers: the engine and the core of dsdn-replay as WebAssembly, and the pages around it.  The target `verifier`
# fills dist/ in this folder of the build tree.  dsdn_capsule_page is the page of `dsdn-replay capsule`, or empty without a verifier.
add_library(dsdn_capsule_page STATIC page/capsule_page.c)

set(wanted ON)
if(CMAKE_BUILD_TYPE STREQUAL "Debug" OR CMAKE_CROSSCOMPILING) # the module is the same in every build
  set(wanted OFF)
endif()
option(DSDN_VERIFIER "build the browser verifier, if its tools are installed" ${wanted})
set(DSDN_WASI_SYSROOT /usr CACHE PATH "the prefix of wasi-libc")
set(DSDN_VERIFIER_BUILT OFF PARENT_SCOPE)
if(NOT DSDN_VERIFIER)
  message(STATUS "Left out: the browser verifier and `dsdn-replay capsule` (DSDN_VERIFIER is OFF)")
  return()
endif()

find_program(DSDN_VERIFIER_CLANG clang-22)
# Debian's wasi-libc has the target's old name.
set(clang ${DSDN_VERIFIER_CLANG} --target=wasm32-wasi -Wno-deprecated --sysroot=${DSDN_WASI_SYSROOT})
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/probe.c "#include <stdio.h>\nint main(void) { return puts(\"\"); }\n")
execute_process(COMMAND ${clang} probe.c -o probe.wasm WORKING_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR} RESULT_VARIABLE failed
                OUTPUT_QUIET ERROR_QUIET)
if(failed)
  message(STATUS "Left out: the browser verifier and `dsdn-replay capsule` (`scripts/packages release` installs its tools)")
  return()
endif()
set(DSDN_VERIFIER_BUILT ON PARENT_SCOPE)

# The module has these folders, each without its subfolders: the engine, and what dsdn-replay needs for an archive or a folder of days.
# The linker drops what nothing calls.
set(folders
    log log/archive log/codec log/ed25519 log/fork_choice log/hash log/privacy log/schnorr log/store log/timing
    statemachine/* roles roles/*
    net/download adapters/celestia/verify adapters/days/read views
    sinks/wasm products/ledger/module products/storage/browser products/storage/files/format)
foreach(folder "" /browser /browser/portable /check /decide /derive /driver /heights /plan /questions/rows /saved /tell)
  list(APPEND folders products/audit${folder})
endforeach()
set(root ${PROJECT_SOURCE_DIR})
foreach(folder ${folders})
  file(GLOB files RELATIVE ${root} CONFIGURE_DEPENDS ${root}/${folder}/*.c)
  list(APPEND sources ${files})
endforeach()
list(FILTER sources EXCLUDE REGEX "^roles/(authority|duties|fixture|generator)/") # no reducer calls these

# include/ comes first, and replaces the libraries and the parts of POSIX that WASI lacks.
set(flags -std=gnu23 -I${CMAKE_CURRENT_SOURCE_DIR}/include -I${root} -include ${CMAKE_CURRENT_SOURCE_DIR}/include/missing.h -D_GNU_SOURCE
          -D_WASI_EMULATED_SIGNAL "-DDSDN_VERSION=\"${PROJECT_VERSION}\"" -fno-strict-aliasing -ftls-model=local-exec -ffile-prefix-map=${root}=.
          -Werror=implicit-function-declaration -Werror=incompatible-pointer-types)
# Calls of a function in absent.txt go to __wrap_NAME.  The files of this folder define it under that name, or it becomes an import.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS absent.txt)
file(STRINGS absent.txt absent REGEX "^[a-z]")
list(TRANSFORM absent PREPEND -Wl,--wrap= OUTPUT_VARIABLE redirect)
list(TRANSFORM absent REPLACE ".+" "-D\\0=__wrap_\\0" OUTPUT_VARIABLE replace)
list(TRANSFORM absent REPLACE ".+" "__wrap_\\0\n" OUTPUT_VARIABLE imports)
string(JOIN "" imports ${imports})
file(CONFIGURE OUTPUT imports.txt CONTENT "${imports}")
# Files whose threads only compute, and so may be started (include/pthread.h).
set(computing statemachine/engine/workers.c statemachine/engine/roots.c statemachine/state/tree.c)

# A precompiled header halves the time for most files that read the state.  It contains paths of this clone, so ccache does not store it, and
# reads the .sum in its place (CCACHE_PCH_EXTSUM).  The probe changes with the compiler, whose own date may not.
file(SHA256 ${CMAKE_CURRENT_BINARY_DIR}/probe.wasm toolchain)
file(CONFIGURE OUTPUT toolchain CONTENT ${toolchain})
foreach(level -Os -Oz)
  set(header ${flags} ${level} -x c-header ${root}/cmake/precompiled/roles.h)
  add_custom_command(OUTPUT roles${level}.pch DEPENDS ${CMAKE_CURRENT_BINARY_DIR}/toolchain DEPFILE roles${level}.pch.d VERBATIM
                     COMMAND ${clang} ${header} -E -P -dD -o roles${level}.pch.sum
                     COMMAND ${clang} ${header} -Xclang -fno-pch-timestamp -MD -MF roles${level}.pch.d -o roles${level}.pch)
endforeach()

macro(compile object)
  add_custom_command(OUTPUT ${object} DEPENDS ${root}/${source} ${precompiled} DEPFILE ${object}.d VERBATIM
                     COMMAND ${CMAKE_C_COMPILER_LAUNCHER} ${clang} ${flags} ${ARGN} -MD -MF ${object}.d -c ${root}/${source} -o ${object}
                     COMMENT "Building WebAssembly object ${object}")
endmacro()

foreach(source ${sources})
  string(REGEX REPLACE "/" "-" object ${source}.o)
  set(own -Os)
  if(source MATCHES "^statemachine/(engine/(apply_genesis|books|direct|guard|hooks|judge|movements|proof|quorum|replay|workers)|rules/.*|state/row_json)\\.c$")
    set(own -Oz) # these run once for a log or a batch, or not at all
  elseif(source MATCHES "^(log/(archive/.*|error|io|ed25519/(sign|self_test)|hash/self_test|codec/(json.*|typed.*))|roles/events)\\.c$"
         OR source MATCHES "/browser/(absent|audit|file|file_system|http|portable/json|verifier)\\.c$")
    set(own -Oz) # a replay spends little time in these
  elseif(source MATCHES "^log/ed25519/(portable|simd128)\\.c$")
    set(own -Os -DDSDN_ED25519_CALLS) # V8 would put all products into one function, which then takes a third longer
  elseif(source MATCHES "^statemachine/(engine/|follow/|state/(group|ordered|ring|state|system|table_|tree))")
    set(own -Os)
  elseif(source MATCHES "^(log/(hash|ed25519|codec/batch)|sinks/wasm/exact|statemachine|products/audit/browser)")
    set(own -O2)
  elseif(source MATCHES "^(products/audit|views|roles/(attestation|blocklist|book|committee|delegation|economy|fallback|governance|market|matrix))/"
         OR source MATCHES "^(log/(codec/genesis|schnorr/dkg)|roles/(audit|chain/(books|slash)|disputes|duty|game|neutral|rent/(lock|payer)|system|wasm))")
    set(own -Oz) # few events of a log reach these
  endif()
  if(source MATCHES "^products/audit/browser/")
    list(APPEND own ${replace})
  endif()
  if(source MATCHES "^(products/audit/browser/simd|log/ed25519/simd128)\\.c$")
    list(APPEND own -msimd128)
  endif()
  if(source MATCHES "^sinks/wasm/")
    list(APPEND own -Wno-unknown-attributes) # the fast loop asks for tail calls, but ledgers need only the exact one
  endif()
  if(source IN_LIST computing)
    list(APPEND own -DVERIFIER_THREADS_COMPUTE)
  endif()
  set(precompiled "")
  file(READ ${root}/${source} text)
  # The two modules share all other objects.
  if(source MATCHES "^log/ed25519/(ed25519|relaxed)\\.c$")
    compile(threads-${object} ${own} -matomics -mrelaxed-simd)
    list(APPEND threads_objects threads-${object})
  elseif(text MATCHES "__atomic_|stdatomic|_Atomic|hread_local|fork_join\\.h|ed25519/verify\\.h")
    compile(threads-${object} ${own} -matomics)
    list(APPEND threads_objects threads-${object})
  else()
    list(APPEND threads_objects ${object})
  endif()
  if(source MATCHES "^(products/audit|roles|views)/" AND NOT source MATCHES "/browser/" AND NOT text MATCHES "#define.*#include [^\n]*\\.h")
    set(precompiled ${CMAKE_CURRENT_BINARY_DIR}/roles${own}.pch)
    list(APPEND own -include-pch roles${own}.pch)
  endif()
  compile(${object} ${own})
  list(APPEND objects ${object})
endforeach()

# The stack comes first, so that an overflow traps.  The modules with function names, for profiles and tests, are named*.wasm.
set(link ${clang} -mexec-model=reactor -Wl,--stack-first,-z,stack-size=2097152,--fatal-warnings,--error-limit=0
         -Wl,--export=malloc,--export=free,--allow-undefined-file=imports.txt ${redirect})
set(stripped -Wl,--strip-all,--compress-relocations)
set(named -Wl,--strip-debug,--export-table,--export=dsdn_ed25519_backends)
set(own_memory -Wl,--max-memory=4294967296)
add_custom_command(OUTPUT dist/verifier.wasm DEPENDS ${objects} absent.txt VERBATIM
                   COMMAND ${CMAKE_COMMAND} -E make_directory dist
                   COMMAND ${link} ${own_memory} ${objects} ${named} -o named.wasm
                   COMMAND ${link} ${own_memory} ${objects} ${stripped} -o dist/verifier.wasm)

# The linker refuses a shared memory if an object has lost its atomics or thread-local variables.  wasi-libc has, with errno.  So the first
# link checks our objects without it.  If that fails, the pattern above has missed a file, or CMake has not run since it changed.
set(shared_memory -Wl,--shared-memory,--import-memory,--export-memory,--max-memory=4294967296)
set(with_threads ${shared_memory} -Wl,--no-check-features,--export=__stack_pointer
                 -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=aligned_alloc,--wrap=free
                 -Wl,--wrap=posix_memalign,--wrap=__libc_malloc,--wrap=__libc_calloc,--wrap=__libc_free) # threads.c lacks these, as nothing calls them
add_custom_command(OUTPUT dist/verifier-threads.wasm DEPENDS ${threads_objects} absent.txt VERBATIM
                   COMMAND ${CMAKE_COMMAND} -E make_directory dist
                   COMMAND ${clang} -nostdlib -Wl,--no-entry,--allow-undefined ${shared_memory} ${threads_objects} -o checked.wasm
                   COMMAND ${link} ${with_threads} ${threads_objects} ${named} -o named-threads.wasm
                   COMMAND ${link} ${with_threads} ${threads_objects} ${stripped} -o dist/verifier-threads.wasm)

set(api index.js index.d.ts node.js verify.js package.json)
list(TRANSFORM api PREPEND ${root}/sdks/node/browser/)
file(GLOB parts CONFIGURE_DEPENDS page/*)
add_custom_command(OUTPUT dist/verifier.html capsule.html VERBATIM
                   DEPENDS dist/verifier.wasm ${api} ${parts} ${root}/views/reports/report_page.html
                   COMMAND ${CMAKE_COMMAND} -E copy ${api} dist
                   COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/page/pack verifier dist/verifier.wasm dist/verifier.html
                   COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/page/pack capsule dist/verifier.wasm capsule.html)
add_custom_target(verifier ALL DEPENDS dist/verifier.html dist/verifier-threads.wasm)

add_dependencies(dsdn_capsule_page verifier)
target_compile_definitions(dsdn_capsule_page PRIVATE CAPSULE_PAGE="${CMAKE_CURRENT_BINARY_DIR}/capsule.html")
set_property(SOURCE page/capsule_page.c PROPERTY OBJECT_DEPENDS ${CMAKE_CURRENT_BINARY_DIR}/capsule.html)
set_property(TARGET dsdn_capsule_page PROPERTY C_COMPILER_LAUNCHER "") # ccache does not see the included page

include(GNUInstallDirs)
install(DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/dist/ DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/dsdn/verifier COMPONENT programs)
