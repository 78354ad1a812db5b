pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
add_executable(bench-race main.c fold.c generate.c lmdb.c loop.c sqlite.c)
target_link_libraries(bench-race PRIVATE dsdn_build OpenSSL::Crypto PkgConfig::LMDB PkgConfig::SQLITE Threads::Threads)
target_compile_options(bench-race PRIVATE -O3)
