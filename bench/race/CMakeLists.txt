pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
add_executable(bench-race main.c archive.c fold.c generate.c lmdb.c loop.c root.c sqlite.c verifier.c)
target_link_libraries(bench-race PRIVATE dsdn_build OpenSSL::Crypto PkgConfig::LMDB PkgConfig::SODIUM PkgConfig::SQLITE PkgConfig::ZSTD)
target_compile_options(bench-race PRIVATE -O3)
