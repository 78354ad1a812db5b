#!/usr/bin/env bash
# check_advice.sh SOURCE_DIR: every option of a command that a message suggests is in that program's man page.
set -euo pipefail
cd "$1"
checked=0 failed=0
for page in docs/man/dsdn*.1; do
    program=$(basename "$page" .1)
    known=" $(sed 's/Fl -/--/g' "$page" | grep -oE -- '--[a-z][a-z0-9-]*' | tr '\n' ' ')"
    while IFS=: read -r file line command; do
        while [[ $command =~ (--[a-z][a-z0-9-]*)(.*) ]]; do
            option=${BASH_REMATCH[1]} command=${BASH_REMATCH[2]}
            checked=$((checked + 1))
            [[ $known != *" $option "* ]] || continue
            echo "$file:$line: $program has no option $option"
            failed=1
        done
    done < <(LC_ALL=C grep -rnoE --include='*.c' --include='*.def' --include='*.yml' "(\`|: )$program [^\`\";,()]*" \
        adapters apps client packaging services sinks views)
done
echo "$checked options checked"
[ "$checked" -gt 0 ] && [ "$failed" = 0 ]
