# shellcheck shell=bash
# deployed.sh: what the tests of `dsdn deploy` for services share.  They source it in place of images.sh.

# shellcheck source=tests/e2e/images.sh
. "$(dirname "${BASH_SOURCE[0]}")/images.sh"

deploy_public() { # ARGUMENT...: sets url
    ends 0 dsdn deploy --public "$@"
    url=$(cat out)
    [ "$failed" = 0 ] || { cat err && exit 1; }
}

page_has() { # PATH TEXT [OPTION...]: for curl
    curl -s --noproxy '*' -m "$patience" -o page "${@:3}" "$url$1" && file_has "$2" page
}
serves() {
    await page_has "$@" || fail "no \"$2\" at /$1: $(head -c 400 page)"
}
