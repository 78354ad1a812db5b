cmake_minimum_required(VERSION 4.4)
project(dsdn VERSION 0.5.0 LANGUAGES C)
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS ON) # fixed vectors, __int128 and target attributes of the hash kernels
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)

set(DSDN_SANITIZE "" CACHE STRING "sanitizers, e.g. address,undefined or thread")
option(DSDN_WERROR "treat warnings as errors; the presets take it from the environment, where CI sets it" OFF)
option(DSDN_WARNINGS "look for warnings also without DSDN_WERROR, which takes longer" ON)
option(DSDN_FUZZ "build the fuzzers (needs clang)" OFF)
option(DSDN_FUZZ_COMPARISONS "let the fuzzers see the operands of comparisons in the libraries" OFF)
option(DSDN_QUIC "build QUIC and hole punching, if ngtcp2 0.12 or 1.x is installed" ON)
option(DSDN_PHANTOM "build Phantom, if libsecp256k1 and RandomX are installed" ON)
option(DSDN_PRECOMPILE "use precompiled headers with gcc; the optimised presets turn it on" OFF)
option(DSDN_COVERAGE "instrument for gcov" OFF)
option(DSDN_PROGRAMS "build the programs, and what only they need" ${PROJECT_IS_TOP_LEVEL})
option(DSDN_REPLAY_ONLY "of the programs, build only a dsdn-replay that needs few libraries" OFF)
if(DSDN_REPLAY_ONLY)
  set(DSDN_PROGRAMS OFF)
endif()
option(DSDN_TESTS "build the tests, which need the programs" ${DSDN_PROGRAMS})

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
find_package(OpenSSL 3.0 REQUIRED COMPONENTS Crypto SSL)
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
include(cmake/link_by_name.cmake)
dsdn_link_by_name()

# Every flag lives here, once.  They hold for this tree: whoever takes the libraries into his own project gets the include
# path and nothing else.
add_library(dsdn_build INTERFACE)
target_include_directories(dsdn_build INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
add_compile_definitions(_GNU_SOURCE DSDN_VERSION="${PROJECT_VERSION}")
if(DSDN_WARNINGS OR DSDN_WERROR)
  add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -Wconversion $<$<COMPILE_LANGUAGE:C>:-Wstrict-prototypes>
                      $<$<COMPILE_LANGUAGE:C>:-Wmissing-prototypes> -Wvla)
endif()
add_compile_options(-fno-strict-aliasing)
if(DSDN_WERROR)
  add_compile_options(-Werror)
endif()
# What is built here names its sources from the root of the tree on, wherever that stood.
add_compile_options($<$<NOT:$<CONFIG:Debug>>:-ffile-prefix-map=${PROJECT_SOURCE_DIR}=.>)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  add_compile_options(-march=x86-64-v2)
endif()
if(CMAKE_C_COMPILER_ID MATCHES "Clang") # gcc looks for changes of sign, and does not take enumerations for unsigned
  add_compile_options(-Wno-gnu-zero-variadic-macro-arguments -Wno-sign-conversion -Wno-enum-float-conversion)
endif()
# The magic numbers of formats are strings without a terminator.
add_compile_options($<$<COMPILE_LANGUAGE:C>:-Wno-unterminated-string-initialization>)
# gcc does not see that a decoder which succeeds has filled its event (statemachine/declare_reducers.h).
set(DSDN_INLINED_REDUCERS $<$<C_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
# Link options for what is never installed: tests, and sanitized programs.  lld takes a third of the time of ld; its own threads only
# compete with the other jobs of the build.  With -O0 it does not merge the strings of the debugging information.
find_program(LLD ld.lld)
find_program(GOLD ld.gold) # nearly as fast, and does not need LLVM
if(LLD)
  set(DSDN_FAST_LINK -fuse-ld=lld LINKER:--threads=1,-O0,--build-id=none)
elseif(GOLD AND NOT CMAKE_CROSSCOMPILING AND NOT DSDN_SANITIZE)
  set(DSDN_FAST_LINK -fuse-ld=gold LINKER:--build-id=none)
endif()
if(DSDN_SANITIZE)
  add_compile_options(-fsanitize=${DSDN_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${DSDN_SANITIZE} ${DSDN_FAST_LINK})
endif()
if(DSDN_SANITIZE MATCHES "address") # a hundred thousand relocations would slow down every link and every start
  add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-no-pie> LINKER:--as-needed)
  # No sanitizer here finds the use of an uninitialised variable.  With this, it holds garbage on every machine and in every run.
  add_compile_options(-ftrivial-auto-var-init=pattern)
endif()
# Views, daemons and clients spend their time in the layers below and in the kernel.  With -O1 they compile in little over half the time.
if(DSDN_SANITIZE)
  set(DSDN_UPPER_LAYER -O0)
elseif(CMAKE_BUILD_TYPE STREQUAL "Release")
  set(DSDN_UPPER_LAYER -O1)
endif()
if(DSDN_COVERAGE)
  add_compile_options(--coverage)
  add_link_options(--coverage)
endif()

if(DSDN_PROGRAMS OR DSDN_REPLAY_ONLY) # for wabt's type checker and toml++, and nothing else
  enable_language(CXX)
  set(CMAKE_CXX_STANDARD 23)
  set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
  set(CMAKE_CXX_STANDARD_REQUIRED ON)
  if(NOT DSDN_SANITIZE) # the compiler's library can be newer than that of the system on which a package is installed
    add_link_options($<$<AND:$<LINK_LANGUAGE:CXX>,$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>>:-static-libstdc++>)
  endif()
endif()

# dsdn_embed(TARGET FILE NAME) compiles FILE into the target as the array NAME.
function(dsdn_embed target file name)
  add_custom_command(OUTPUT ${name}.c
                     COMMAND ${CMAKE_COMMAND} -DFROM=${CMAKE_CURRENT_SOURCE_DIR}/${file} -DTO=${name}.c -DNAME=${name}
                             -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
                     DEPENDS ${file} ${PROJECT_SOURCE_DIR}/cmake/embed.cmake)
  target_sources(${target} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${name}.c)
endfunction()

# dsdn_loads_catalogues(PROGRAM...) lets the module of --catalogue call the engine in these programs.
function(dsdn_loads_catalogues)
  foreach(program ${ARGN})
    target_link_options(${program} PRIVATE LINKER:--dynamic-list=${PROJECT_SOURCE_DIR}/cmake/module-symbols.list)
  endforeach()
endfunction()
include(packaging/dsdn-catalogue.cmake)

# One library a folder; these lines are the architecture (docs/explanation/architecture.md): a wrong arrow does not link.
set(folders log statemachine roles)
if(DSDN_REPLAY_ONLY)
  list(APPEND folders sinks/wasm products/ledger/module apps/replay/small)
elseif(DSDN_PROGRAMS)
  list(APPEND folders net adapters sinks/wasm sinks/sandbox sinks views services client)
  list(APPEND folders products/ledger/module products/ledger products/network products/storage products/storage/client products/compute
                      products/compute/client products/audit/browser products/audit)
  list(APPEND folders sdks/c sdks/node apps products/compute/guest)
  if(DSDN_PHANTOM)
    pkg_check_modules(SECP256K1 IMPORTED_TARGET libsecp256k1>=0.2.0)
    find_library(RANDOMX_LIBRARY randomx)
    if(SECP256K1_FOUND AND RANDOMX_LIBRARY)
      list(APPEND folders products/phantom)
    else()
      message(STATUS "Phantom is not built: it needs libsecp256k1 and RandomX")
    endif()
  endif()
endif()
if(DSDN_PROGRAMS AND NOT DSDN_SANITIZE) # nobody measures what sanitizers slow down
  list(APPEND folders bench)
endif()
if(DSDN_TESTS)
  enable_testing()
  list(APPEND folders tests)
endif()
foreach(folder ${folders})
  string(REPLACE products/audit/browser verifier built ${folder}) # users take the verifier from there
  add_subdirectory(${folder} ${built})
endforeach()
if(DSDN_PROGRAMS) # the demo forges a log with this tool, before the tests are configured
  add_executable(archive_cut EXCLUDE_FROM_ALL tests/tools/archive_cut.c)
  target_link_libraries(archive_cut PRIVATE dsdn_log)
endif()
if(DSDN_PRECOMPILE AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
  include(cmake/precompiled.cmake)
endif()

# The engine goes by the same names in a tree that contains this one and in one that finds it installed.
foreach(library log statemachine roles)
  add_library(dsdn::${library} ALIAS dsdn_${library})
endforeach()
include(packaging/dsdn-stories.cmake) # dsdn_add_stories, for whoever has the tree in his own project
if(PROJECT_IS_TOP_LEVEL)
  add_subdirectory(packaging)
endif()
