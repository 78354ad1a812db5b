#!/bin/bash
# The terminal belongs to the programs: no object of the client, the views, the sinks or the formats uses standard input or output,
# or asks whether there is a terminal.  And no library needs a symbol that only apps/ defines.
# usage: check_library_symbols.sh BUILD_DIRECTORY
set -euo pipefail
cd "$1"
export LC_ALL=C

terminal='stdin|stdout|isatty|getpass|puts|(put|get)char|(__)?v?printf(_chk)?|(__isoc[0-9]+_)?v?scanf'
exceptions=(
    libdsdn_sinks.a:output_typed.c.o # the output file "-" is standard output
    libdsdn_views.a:records.c.o # escapes control characters if its stream is a terminal
)

nm --print-file-name --undefined-only --quiet {client,views,sinks,sinks/wasm,products/ledger/module,products/{storage,compute}/client}/lib*.a \
    products/storage/libdsdn_{jwt,patterns,storage}.a products/compute/libdsdn_{compute,handler,workload}.a |
    awk -v terminal="^($terminal)\$" -v exceptions="${exceptions[*]}" '
    BEGIN { split(exceptions, list, " "); for (i in list) uses[list[i]] = 0 }
    $3 ~ terminal {
        gsub(/^.*\/|:$/, "", $1)
        if ($1 in uses) uses[$1]++
        else { print $1, "uses", $3 ": take a stream or a callback, or move the code to apps/"; failed = 1 }
    }
    END {
        for (object in uses) if (!uses[object]) { print object, "needs no exception any more"; failed = 1 }
        exit failed
    }'

mapfile -t programs < <(find apps -name '*.o' ! -name lazy_stubs.c.o) # those stand for the functions of system libraries
mapfile -t libraries < <(find . -maxdepth 4 -name 'lib*.a' ! -path './apps/*' ! -path './tests/*' ! -path './bench/*')
nm --print-file-name --extern-only --quiet "${programs[@]}" "${libraries[@]}" | awk '
    /^apps\//  { if ($2 != "U") of_program[$3] = 1; next }
    $2 == "U"  { needed[$3] = $1; next }
               { of_library[$3] = 1 }
    END {
        if (!("main" in of_program)) { print "no program was found"; failed = 1 }
        for (name in needed)
            if (name in of_program && !(name in of_library)) { print needed[name], "needs", name, "of a program"; failed = 1 }
        exit failed
    }'
