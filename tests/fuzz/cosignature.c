/* A list of cosigners, then a form feed, then cosignatures.  A cosignature that is accepted can be written and reads the
 * same again, and no key counts twice. */
#include "tests/fuzz/fuzz.h"

#include "products/audit/check/cosignature.h"

static void check(struct cosigners *c)
{
    static struct cosigners again;
    char line[COSIGNATURE_LINE_MAX], second[COSIGNATURE_LINE_MAX];
    const struct cosignature *s = &c->offered[c->offered_cnt - 1];
    again = *c;
    again.offered_cnt = 0;
    CHECK(cosigners_parse_offered(&again, line, cosignature_format(s, line), NULL) == DSDN_OK && again.offered_cnt == 1);
    cosignature_format(again.offered, second);
    CHECK(strcmp(line, second) == 0);
    free(again.offered);
    int rc = cosigners_check(c, s->genesis, s->sequence, s->root, NULL);
    CHECK(c->agree <= c->key_cnt && c->disagree <= c->key_cnt && !rc == (c->agree >= c->threshold));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct cosigners *c = calloc(1, sizeof *c);
    const char *text = (const char *)data, *feed = size ? memchr(text, '\f', size) : NULL;
    size_t first = feed ? (size_t)(feed - text) : size;
    CHECK(c);
    int rc = cosigners_parse_policy(c, text, first, NULL);
    CHECK(rc ? rc == DSDN_E_USAGE : c->threshold && c->threshold <= c->key_cnt && c->assurance);
    if (!rc && feed && !cosigners_parse_offered(c, feed + 1, size - first - 1, NULL) && c->offered_cnt) check(c);
    cosigners_free(c);
    return 0;
}
