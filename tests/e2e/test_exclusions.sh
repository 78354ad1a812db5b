#!/bin/bash
# What --exclude and .dsdnignore name is neither published nor deleted, and they agree with git and rsync.
# usage: test_exclusions.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
here=$(realpath "$(dirname "$0")")
run=$here/../../scripts/dev-run.sh
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH
export DSDN_DEV=$work/network DSDN_HOME=$work/network/user
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
umask 022

make_files() {
    for file; do mkdir -p "$(dirname "$file")" && echo "$file" >"$file"; done
}
holds() { # BUCKET FILES
    ends 0 dsdn get "dsdn://$1" -o copy --no-ignore --dry-run
    local files
    files=$(sed -n 's/^download //p' out | grep -v -e '/$' -e '^\.dsdn/' | sort | xargs)
    [ "$files" = "$2" ] || fail "$1 has \"$files\", not \"$2\""
}

DSDN_PARAMETERS="$no_missed_challenges" "$run" start >out 2>err || { cat err; exit 1; }
printf 'KEY="a\nb"\nVERBOSE\n' >.env # of another program

# ---- publishing
make_files site/{index.html,a.old,b.old,notes/n,x/y/notes/n,x/y/c.old,staff/list}
refuses 1 'resembles staff' dsdn sync site dsdn://site --public --exclude Staff/
refuses 1 'in quotes' dsdn upload site --exclude site/*.old dsdn://site --public
! dsdn ls dsdn://site >out 2>err || fail "a refused command has created the bucket"
ends 0 dsdn sync site dsdn://site --public --exclude Staff/ --force --dry-run
ends 0 dsdn sync site/ dsdn://site --public --quiet --exclude={'**/notes/**','**/*.old',site/staff/,Thumbs.db}
says "'Thumbs.db': matches nothing" err
holds site index.html
ends 0 dsdn sync site dsdn://site --public --dry-run --exclude '*.html' --exclude '!index.html'
says 'does not bring back index.html' err
says 'index.html: excluded, but already public' err
ends 0 dsdn upload site/x site/a.old --exclude-from <(echo '*.old') --dry-run
says 'site/a.old: left out' err

make_files glob/{open/a,closed/b,closed/c}
ends 0 dsdn upload glob/*/* dsdn://glob/ --public --exclude closed/
echo closed/ >glob/.dsdnignore
ends 0 dsdn upload glob/*/* dsdn://glob/ --public
says 'closed/: left out' err
holds glob a
ends 0 dsdn upload glob/closed/* dsdn://glob/ --public --dry-run
says 'upload b'

# ---- deleting
ends 0 dsdn sync site dsdn://backup/site
ends 0 dsdn sync site dsdn://backup/site --delete --exclude Staff/
says 'resembles staff' err
ends 0 dsdn sync dsdn://backup/site site --delete --exclude Staff/
mv site/staff/{list,moved}
refuses 1 'not protected' dsdn sync site dsdn://backup/site --delete --exclude Staff/
refuses 1 'not protected' dsdn sync dsdn://backup/site site --delete --exclude Staff/
mv site/staff/{moved,list}
make_files site/local/work
printf 'local/\r\nstaff\\list # personal\r\n' >site/.dsdnignore
rm site/staff/list
ends 0 dsdn sync site dsdn://backup/site --dry-run --exclude=unused{1..256}
says local/work
says 'not applied' err
refuses 1 'up to 256' dsdn sync site dsdn://backup/site --exclude=unused{0..256}
ends 0 dsdn sync site dsdn://backup/site --delete --exclude-from site/.dsdnignore
ends 0 dsdn sync dsdn://backup/site site --delete --force --exclude-from <(cat site/.dsdnignore)
[ -e site/local/work ] || fail "a download has deleted an excluded file"
ends 0 dsdn sync site dsdn://site --public --dry-run
says 'local/: left out' err
ends 0 dsdn sync site dsdn://site --public --no-ignore --dry-run
says local/work
refuses 1 'not protected' dsdn rm -r dsdn://backup/site/ --exclude '*.HTML'
ends 0 dsdn rm -r dsdn://backup/site/ --exclude '*.HTML' --force --dry-run
ends 0 dsdn rm -r dsdn://backup/site/ --exclude dsdn://backup/site/staff --exclude 'site/*.html,local'
holds backup 'site/index.html site/staff/list'

# ---- deploying an output folder
make_files shop/dist/{index.html,costs.csv,app.map,docs/{a,b},hidden/c,Payroll.xls} shop/public/costs.csv
ln -s hidden/c shop/dist/to-hidden
ln -s docs shop/dist/alias
printf '%s\n' public/costs.csv '*.map  # sources' dist/hidden/ dist/alias/ payroll.xls >shop/.dsdnignore
echo b >shop/dist/docs/.dsdnignore
refuses 1 'resembles dist/Payroll.xls' dsdn deploy shop/dist --public --name shop
echo '*.xls' >>shop/.dsdnignore
ends 0 dsdn deploy shop/dist --public --name shop
holds shop 'docs/a index.html'
printf 'a\0\n\0' >>shop/.dsdnignore
refuses 4 'line 7 has a zero byte' dsdn deploy shop/dist --public --name shop

# ---- the files of a workload
cat >empty.wat <<'END'
(module (import "wasi_snapshot_preview1" "proc_exit" (func (param i32)))
        (memory (export "memory") 1) (func (export "_start")))
END
succeeds wat2wasm empty.wat
refuses 1 'site/local is listed in .dsdnignore' dsdn run --public empty.wasm --dir site

if can_run "the comparison" git rsync; then
    python3 "$here/exclusion_trees.py" || fail "git or rsync excludes other files"
fi
exit "$failed"
