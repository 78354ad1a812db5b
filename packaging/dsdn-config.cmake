# find_package(dsdn): what the static libraries need, then the libraries.
include(CMakeFindDependencyMacro)
find_dependency(Threads)
find_dependency(OpenSSL 3.0 COMPONENTS Crypto)
find_dependency(PkgConfig)
pkg_check_modules(SODIUM REQUIRED QUIET IMPORTED_TARGET libsodium)
pkg_check_modules(ZSTD REQUIRED QUIET IMPORTED_TARGET libzstd)
pkg_check_modules(JANSSON REQUIRED QUIET IMPORTED_TARGET jansson)
pkg_check_modules(LMDB REQUIRED QUIET IMPORTED_TARGET lmdb)
include(${CMAKE_CURRENT_LIST_DIR}/dsdn-targets.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/dsdn-sdk-targets.cmake OPTIONAL) # it is installed with the programs
include(${CMAKE_CURRENT_LIST_DIR}/dsdn-stories.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/dsdn-catalogue.cmake)
