# The verifier for browsers: the engine and the core of dsdn-replay as WebAssembly, and the pages around it.  The target `verifier`
# fills dist/ in this folder of the build tree.  dsdn_capsule_page is the page of `dsdn-replay capsule`, or empty without a verifier.
add_library(dsdn_capsule_page STATIC capsule_page.c)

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

find_program(DSDN_WASI_CLANG clang)
set(clang ${DSDN_WASI_CLANG} --target=wasm32-wasi --sysroot=${DSDN_WASI_SYSROOT})
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/probe.c "#include <stdio.h>\nint main(void) { return puts(\"\"); }\n")
execute_process(COMMAND ${clang} probe.c -o probe.wasm WORKING_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR} RESULT_VARIABLE failed
                OUTPUT_QUIET ERROR_QUIET)
if(failed)
  message(STATUS "Left out: the browser verifier and `dsdn-replay capsule` (`scripts/packages release` installs its tools)")
  return()
endif()
set(DSDN_VERIFIER_BUILT ON PARENT_SCOPE)

# All of the engine but writing, following, fixtures and generated logs; and the parts of dsdn-replay that read one archive.
set(root ${PROJECT_SOURCE_DIR})
file(GLOB_RECURSE sources RELATIVE ${root} CONFIGURE_DEPENDS ${root}/log/*.c ${root}/statemachine/*.c ${root}/roles/*.c *.c)
list(FILTER sources EXCLUDE REGEX "^log/(store/|fork_choice/|cpu_start|machine|private_dir|text/env_file|fallback_message|archive/archive_(write|resume|grow|scan|stream))")
list(FILTER sources EXCLUDE REGEX "^log/codec/(json_value|json_read|lines|filter|random_event|key_file|key_guard|batch_builder)|/(avx|neon|shani|armv8)")
list(FILTER sources EXCLUDE REGEX "^statemachine/(follow/|state/memory|engine/(checkpoint|excerpt|reducer_check|nearest|restored))")
list(FILTER sources EXCLUDE REGEX "^roles/(fixture|generator|authority|duties)/|/stories.c|capsule_page.c")
list(REMOVE_ITEM sources statemachine/state/system.c roles/tables.c) # tables.c includes them
foreach(name breach conclusion conduct_text findings ledger more options progress prove recheck replay report run second_pass session source start warnings
             verdict/audited verdict/claims verdict/conduct verdict/invariants verdict/modules verdict/verdict verdict/words)
  list(APPEND sources audit/${name}.c)
endforeach()
foreach(name catalogues event flows invariants ledger_checks ledger_flows ledger_rules names picture recovery)
  list(APPEND sources views/${name}.c)
endforeach()
list(APPEND sources log/store/signer_lock.c sinks/files/format.c)

# Ledgers need the interpreter, of which the exact loop is enough.  Only verifier-ledgers.wasm has the files that nothing else needs.
file(GLOB loader RELATIVE ${root} CONFIGURE_DEPENDS ${root}/sinks/exec/ledger/*.c)
list(APPEND sources ${loader})
foreach(name advice body exact link long machine module reader sections)
  list(APPEND sources sinks/exec/wasm/${name}.c)
endforeach()
set(only_for_ledgers "^(sinks-exec-|verifier-checker|views-ledger_(checks|rules)|statemachine-(rules-extend|state-undo_log|engine-(books|change_rules|meter|print)))")

# include/ comes first, and replaces the libraries and the parts of POSIX that WASI lacks.
set(flags -std=gnu11 -I${CMAKE_CURRENT_SOURCE_DIR}/include -I${root} -include ${CMAKE_CURRENT_SOURCE_DIR}/include/missing.h -D_GNU_SOURCE
          -D_WASI_EMULATED_SIGNAL "-DDSDN_VERSION=\"${PROJECT_VERSION}\"" -fno-strict-aliasing -ftls-model=local-exec -ffile-prefix-map=${root}=.
          -Werror=implicit-function-declaration -Werror=incompatible-pointer-types)
# Functions that absent.c or absent.txt replaces, in files that the module needs.  Under another name, the linker drops them.
list(APPEND replaced_in_audit/conduct_text.c known_load)
list(APPEND replaced_in_audit/findings.c findings_open)
list(APPEND replaced_in_audit/options.c options_place)
list(APPEND replaced_in_audit/report.c report_roles report_text report_verdict)
list(APPEND replaced_in_statemachine/engine/proof.c dsdn_proof_make)
list(APPEND replaced_in_roles/storage/ahead.c dsdn_storage_events_ahead)
list(APPEND replaced_in_roles/receipts/ahead.c dsdn_receipts_events_ahead dsdn_receipts_deadlines_ahead)
foreach(source ${sources})
  string(REGEX REPLACE "/" "-" object ${source}.o)
  set(own -Os)
  if(source MATCHES "^statemachine/(engine/(apply_genesis|books|direct|guard|hooks|judge|movements|proof|quorum|replay|workers)|rules/.*|state/row_json)\\.c$")
    set(own -Oz) # these run once for a log or a batch, or not at all
  elseif(source MATCHES "^(log/(archive/.*|error|io|ed25519/(sign|self_test)|hash/self_test|codec/(json|typed))|roles/events|verifier/(absent|file|verifier))\\.c$")
    set(own -Oz) # a replay spends little time in these
  elseif(source MATCHES "^statemachine/(engine/|state/(group|ordered|ring|state|table_|tree))")
    set(own -Os) # the compressed module must stay under 400 kB
  elseif(source MATCHES "^(log/(hash|ed25519|codec/batch)|sinks/exec/wasm/exact|statemachine|verifier)" AND NOT source STREQUAL "verifier/tables.c")
    set(own -O2)
  elseif(source MATCHES "^(audit|views|roles/(attestation|blocklist|book|committee|delegation|economy|fallback|governance|market|matrix))/"
         OR source MATCHES "^(log/(codec/genesis|schnorr/dkg)|roles/(audit|chain/(books|slash)|disputes|duty|game|neutral|rent/(lock|payer)|system|wasm))")
    set(own -Oz) # few events of a log reach these
  endif()
  foreach(name ${replaced_in_${source}})
    list(APPEND own -D${name}=unused_${name})
  endforeach()
  if(source STREQUAL "verifier/simd.c")
    list(APPEND own -msimd128)
  endif()
  add_custom_command(OUTPUT ${object} DEPENDS ${root}/${source} DEPFILE ${object}.d VERBATIM
                     COMMAND ${CMAKE_C_COMPILER_LAUNCHER} ${clang} ${flags} ${own} -MD -MF ${object}.d -c ${root}/${source} -o ${object}
                     COMMENT "Building WebAssembly object ${source}")
  list(APPEND objects ${object})
endforeach()

# The stack comes first, so that an overflow traps.  The module with function names, for profiles, is named.wasm.
set(link ${clang} -mexec-model=reactor -Wl,--stack-first,-z,stack-size=2097152,--max-memory=4294967296,--fatal-warnings,--error-limit=0
         -Wl,--export=malloc,--export=free,--allow-undefined-file=${CMAKE_CURRENT_SOURCE_DIR}/absent.txt)
set(stripped -Wl,--strip-all,--compress-relocations)
# In verifier.wasm, the functions for ledgers are imports that throw.  index.js then repeats the job with the whole module.
set(common ${objects})
list(FILTER common EXCLUDE REGEX ${only_for_ledgers})
add_custom_command(OUTPUT dist/verifier.wasm dist/verifier-ledgers.wasm DEPENDS ${objects} absent.txt VERBATIM
                   COMMAND ${CMAKE_COMMAND} -E make_directory dist
                   COMMAND ${link} ${objects} -Wl,--strip-debug -o named.wasm
                   COMMAND ${link} ${objects} ${stripped} -o dist/verifier-ledgers.wasm
                   COMMAND ${link} ${common} ${stripped},--import-undefined -o dist/verifier.wasm)

set(api index.js index.d.ts package.json)
list(TRANSFORM api PREPEND ${root}/sdks/node/browser/)
file(GLOB parts CONFIGURE_DEPENDS page/*)
add_custom_command(OUTPUT dist/verifier.html capsule.html VERBATIM
                   DEPENDS dist/verifier-ledgers.wasm ${api} ${parts} ${root}/views/report_page.html
                   COMMAND ${CMAKE_COMMAND} -E copy ${api} dist
                   COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/page/pack verifier dist/verifier-ledgers.wasm dist/verifier.html
                   COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/page/pack capsule dist/verifier-ledgers.wasm capsule.html)
add_custom_target(verifier ALL DEPENDS dist/verifier.html)

add_dependencies(dsdn_capsule_page verifier)
target_compile_definitions(dsdn_capsule_page PRIVATE CAPSULE_PAGE="${CMAKE_CURRENT_BINARY_DIR}/capsule.html")
set_property(SOURCE capsule_page.c PROPERTY OBJECT_DEPENDS ${CMAKE_CURRENT_BINARY_DIR}/capsule.html)
set_property(TARGET dsdn_capsule_page PROPERTY C_COMPILER_LAUNCHER "") # ccache does not see the included page

include(GNUInstallDirs)
install(DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/dist/ DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/dsdn/verifier COMPONENT programs)
