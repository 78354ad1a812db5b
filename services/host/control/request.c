#include "services/host/control/request.h"

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

int request_parse(struct dsdn_view text, struct request *r, struct dsdn_error *error)
{
    uint32_t words = 0;
    size_t len = 0;
    memset(r, 0, sizeof *r);
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.bytes[i];
        if (is_space(c)) {
            len = 0;
            continue;
        }
        if (c < '!' || c > '~') return dsdn_fail(error, DSDN_E_USAGE, "byte %zu of the request is not printable ASCII", i);
        if (!len && ++words > 1 + REQUEST_ARGUMENTS) return dsdn_fail(error, DSDN_E_USAGE, "the request has too many words");
        if (len + 1 == REQUEST_WORD_CAP) return dsdn_fail(error, DSDN_E_USAGE, "word %u of the request is too long", words);
        (words == 1 ? r->name : r->arguments[words - 2])[len++] = (char)c;
    }
    if (!words) return dsdn_fail(error, DSDN_E_USAGE, "the request is empty");
    r->cnt = words - 1;
    return DSDN_OK;
}
