#include "products/storage/node/denied_list.h"

#include "log/lines.h"
#include "log/typed.h"
#include "products/storage/gateway/label.h"
#include "views/address.h"

#include <stdlib.h>
#include <strings.h>

enum { WORD_CAP = 4096 };

/* LABEL.DOMAIN/... or .../object/HASH... */
static bool parse_link(const char *link, uint8_t key[32])
{
    static const char scheme_end[] = "://", route[] = "/object/";
    const char *host = strstr(link, scheme_end), *hash = strstr(link, route);
    host = host ? host + strlen(scheme_end) : link;
    if (site_key_parse(host, strcspn(host, "."), key)) return true;
    return hash && site_key_parse(hash + strlen(route), strcspn(hash + strlen(route), "/?#>"), key);
}

/* `law` lets a gateway use the same file. */
static bool is_keyword(const char *word)
{
    return !strcasecmp(word, "object") || !strcasecmp(word, "owner") || !strcasecmp(word, "law");
}

/* Every word counts: a mistyped key that passed as a remark would silently stay allowed. */
static bool parse_line(struct dsdn_line line, struct dsdn_denial *d)
{
    char text[WORD_CAP];
    uint8_t key[32];
    uint32_t before = d->key_cnt;
    for (struct dsdn_line word; dsdn_line_next_word(&line, &word);) {
        while (word.len && strchr(",;:", word.at[word.len - 1])) word.len--;
        dsdn_typed_value(&word.at, &word.len);
        if (!dsdn_line_copy(word, text, sizeof text)) return false;
        if (!*text || is_keyword(text)) continue;
        if (!parse_link(text, key) && address_parse("it", text, key, NULL)) return false;
        memcpy(d->keys[d->key_cnt++], key, 32);
    }
    return d->key_cnt > before;
}

int denied_list_parse(const char *text, const char *path, struct dsdn_denial *d, struct dsdn_error *error)
{
    struct dsdn_line_reader lines = dsdn_lines_of(text, strlen(text));
    struct dsdn_denial fresh = {
        .keys = calloc(strlen(text) / SITE_LABEL_LEN + 1, 32)}; /* no key is shorter than a label */
    if (!fresh.keys) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %s", path);
    for (struct dsdn_line line; dsdn_lines_next_entry(&lines, &line);) {
        if (parse_line(line, &fresh)) continue;
        free(fresh.keys);
        return dsdn_fail(error, DSDN_E_USAGE,
                         "%s, line %u: expected 64 hex digits, an owner's address or a link with "
                         "/object/HASH; a remark begins with #",
                         path, lines.number);
    }
    qsort(fresh.keys, fresh.key_cnt, 32, dsdn_denial_compare);
    free(d->keys);
    d->keys = fresh.keys;
    d->key_cnt = fresh.key_cnt;
    return DSDN_OK;
}
