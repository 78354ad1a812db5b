# Makes a C file that holds a file, followed by a zero byte: cmake -DFROM=FILE -DTO=FILE -DNAME=NAME -P embed.cmake
file(READ ${FROM} hex HEX)
string(REGEX REPLACE "([0-9a-f][0-9a-f])" "'\\\\x\\1'," bytes "${hex}")
string(REGEX REPLACE "('.x0a',)" "\\1\n" bytes "${bytes}")
file(WRITE ${TO} "extern const char ${NAME}[];\nconst char ${NAME}[] = {\n${bytes}0};\n")
file(APPEND ${TO} "extern const unsigned long ${NAME}_len;\nconst unsigned long ${NAME}_len = sizeof ${NAME} - 1;\n")
