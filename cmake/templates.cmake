# Makes a C file with the files of some folders of examples/: cmake -DEXAMPLES=DIR -DFILES=NAME/FILE,... -DTO=FILE -P templates.cmake
string(REPLACE "," ";" files "${FILES}")
set(rows "")
foreach(file ${files})
  file(READ ${EXAMPLES}/${file} hex HEX)
  string(REGEX REPLACE "([0-9a-f][0-9a-f])" "'\\\\x\\1'," bytes "${hex}")
  string(APPEND rows "{\"${file}\", (const char[]){${bytes}0}},\n")
endforeach()
file(WRITE ${TO} "#include \"products/compute/client/deploy/template.h\"\nconst struct template_file template_files[] = {\n${rows}{NULL, NULL}};\n")
