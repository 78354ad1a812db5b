#include "products/audit/check/cosignature.h"

#include "products/audit/decide/words.h"
#include "log/hash.h"
#include "log/lines.h"
#include "log/text/number.h"
#include "log/text/plural.h"
#include "log/typed.h"

#include <stdlib.h>

#define MAGIC     "dsdn-cosignature-1"
#define TEXT_MAX  ((size_t)16 << 20)
#define WORDS_MAX 8u
#define WORD_MAX  136u

static void digest_of(const struct cosignature *c, uint8_t digest[32])
{
    uint8_t bytes[73];
    memcpy(bytes, c->genesis, 32);
    dsdn_store64(bytes + 32, c->sequence);
    memcpy(bytes + 40, c->root, 32);
    bytes[72] = (uint8_t)c->assurance;
    dsdn_tagged("dsdn/cosign/1", bytes, sizeof bytes, digest);
}

void cosignature_sign(struct cosignature *c, const struct dsdn_sign_key *key)
{
    uint8_t digest[32];
    digest_of(c, digest);
    memcpy(c->key, key->public_key, 32);
    dsdn_sign(key, digest, c->signature);
}

size_t cosignature_format(const struct cosignature *c, char line[COSIGNATURE_LINE_MAX])
{
    char signature[129];
    dsdn_hex_encode(c->signature, 64, signature);
    return (size_t)snprintf(line, COSIGNATURE_LINE_MAX, MAGIC " %s %llu %s %s %s %s\n", HEX(c->genesis),
                            (unsigned long long)c->sequence, HEX(c->root), assurance_name(c->assurance), HEX(c->key), signature);
}

/* ---- reading ---- */

struct lines {
    struct dsdn_line_reader text;
    unsigned cnt;
    char words[WORDS_MAX][WORD_MAX]; /* a longer word is read as "?", which is never valid */
};

static bool next_line(struct lines *l)
{
    struct dsdn_line line, word;
    if (!dsdn_lines_next_entry(&l->text, &line)) return false;
    for (l->cnt = 0; l->cnt < WORDS_MAX && dsdn_line_next_word(&line, &word); l->cnt++)
        if (!dsdn_line_copy(word, l->words[l->cnt], WORD_MAX)) memcpy(l->words[l->cnt], "?", 2);
    return true;
}

static bool read_hex(const char *word, uint8_t *out, size_t len)
{
    return dsdn_typed_hex("", word, strlen(word), out, len, NULL) == DSDN_OK;
}

static uint32_t key_index(const struct cosigners *c, const uint8_t key[32])
{
    uint32_t i = 0;
    while (i < c->key_cnt && !dsdn_equal32(c->keys[i], key)) i++;
    return i;
}

/* Returns what is wrong with the line, or NULL. */
static const char *policy_line(struct cosigners *c, const struct lines *l)
{
    if (l->cnt >= 2 && strcmp(l->words[0], "key") == 0) {
        uint8_t key[32];
        if (!read_hex(l->words[1], key, 32) || !dsdn_key_valid(key)) return "expected a public key of 64 hex digits";
        if (key_index(c, key) < c->key_cnt) return "this key is listed twice";
        if (c->key_cnt == COSIGNERS_MAX) return "more than 256 keys are listed";
        memcpy(c->keys[c->key_cnt++], key, 32);
    } else if (l->cnt == 2 && strcmp(l->words[0], "threshold") == 0) {
        uint64_t threshold;
        if (c->threshold) return "the threshold is given twice";
        if (!text_number(l->words[1], &threshold) || !threshold || threshold > COSIGNERS_MAX)
            return "the threshold must be a number from 1 to 256";
        c->threshold = (uint32_t)threshold;
    } else if (l->cnt == 2 && strcmp(l->words[0], "assurance") == 0) {
        int level = assurance_find(l->words[1]);
        if (c->assurance) return "the assurance is given twice";
        if (level < 0) return "the assurance must be consistent, authorised, included or canonical";
        c->assurance = (enum assurance)level;
    } else {
        return "expected `threshold K`, `assurance LEVEL` or `key HEX [NAME]`";
    }
    return NULL;
}

int cosigners_parse_policy(struct cosigners *c, const char *text, size_t len, struct dsdn_error *error)
{
    struct lines l = {.text = dsdn_lines_of(text, len)};
    while (next_line(&l)) {
        const char *wrong = policy_line(c, &l);
        if (wrong) return dsdn_fail(error, DSDN_E_USAGE, "line %u: %s", l.text.number, wrong);
    }
    if (!c->threshold || !c->assurance)
        return dsdn_fail(error, DSDN_E_USAGE, "the line `%s` is missing", c->threshold ? "assurance LEVEL" : "threshold K");
    if (c->threshold > c->key_cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "the threshold is %u, but the file lists %s", c->threshold,
                         COUNTED(c->key_cnt, "key", "keys"));
    return DSDN_OK;
}

static bool offered_line(struct cosignature *s, const struct lines *l)
{
    if (l->cnt != 7 || strcmp(l->words[0], MAGIC) != 0) return false;
    int level = assurance_find(l->words[4]);
    if (level < 0) return false;
    s->assurance = (enum assurance)level;
    return read_hex(l->words[1], s->genesis, 32) && text_number(l->words[2], &s->sequence) &&
           read_hex(l->words[3], s->root, 32) && read_hex(l->words[5], s->key, 32) && read_hex(l->words[6], s->signature, 64);
}

int cosigners_parse_offered(struct cosigners *c, const char *text, size_t len, struct dsdn_error *error)
{
    enum { HEX_DIGITS = 3 * 64 + 128 }; /* no valid line is shorter */
    struct lines l = {.text = dsdn_lines_of(text, len)};
    c->offered = calloc(len / HEX_DIGITS + 1, sizeof *c->offered);
    if (!c->offered) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for cosignatures");
    while (next_line(&l)) {
        struct cosignature s;
        if (!offered_line(&s, &l))
            return dsdn_fail(error, DSDN_E_MALFORMED,
                             "line %u: expected `" MAGIC " GENESIS SEQUENCE ROOT ASSURANCE KEY SIGNATURE`",
                             l.text.number);
        if (key_index(c, s.key) < c->key_cnt) c->offered[c->offered_cnt++] = s;
    }
    return DSDN_OK;
}

static int load(struct cosigners *c, const char *path,
                int (*parse)(struct cosigners *, const char *, size_t, struct dsdn_error *), struct dsdn_error *error)
{
    uint8_t *text;
    size_t len;
    int rc = dsdn_typed_read(&dsdn_io_system, path, TEXT_MAX, &text, &len, error);
    if (rc) return rc;
    rc = parse(c, (const char *)text, len, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    free(text);
    return rc;
}

int cosigners_load(const struct audit_options *o, struct cosigners **out, struct dsdn_error *error)
{
    *out = NULL;
    if (!o->cosigners && !o->cosignatures) return DSDN_OK;
    if (!o->cosigners || !o->cosignatures)
        return dsdn_fail(error, DSDN_E_USAGE, "--cosigners FILE and --cosignatures FILE must be used together");
    struct cosigners *c = calloc(1, sizeof *c);
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for cosigners");
    int rc = load(c, o->cosigners, cosigners_parse_policy, error);
    if (!rc) rc = load(c, o->cosignatures, cosigners_parse_offered, error);
    if (rc)
        cosigners_free(c);
    else
        *out = c;
    return rc;
}

void cosigners_free(struct cosigners *c)
{
    if (c) free(c->offered);
    free(c);
}

/* ---- counting ---- */

static bool genuine(const struct cosignature *s)
{
    uint8_t digest[32];
    digest_of(s, digest);
    return dsdn_verify(NULL, s->key, digest, s->signature);
}

/* Anybody can add a line with a false signature, so such a line neither counts nor fails the check. */
int cosigners_check(struct cosigners *c, const uint8_t genesis[32], uint64_t sequence, const uint8_t root[32],
                    struct dsdn_error *error)
{
    bool agrees[COSIGNERS_MAX] = {false}, disagrees[COSIGNERS_MAX] = {false};
    char hint[96] = "";
    c->sequence = sequence;
    c->agree = c->disagree = 0;
    for (const struct cosignature *s = c->offered; s < c->offered + c->offered_cnt; s++) {
        uint32_t key = key_index(c, s->key);
        if (!dsdn_equal32(s->genesis, genesis)) {
            if (!hint[0]) snprintf(hint, sizeof hint, "; one cosignature is for another network");
        } else if (s->sequence != sequence) {
            if (!hint[0]) snprintf(hint, sizeof hint, "; one cosignature is for batch %llu", (unsigned long long)s->sequence);
        } else if (!genuine(s)) {
            snprintf(hint, sizeof hint, "; one cosignature has an invalid signature");
        } else if (!dsdn_equal32(s->root, root)) {
            c->disagree += !disagrees[key];
            disagrees[key] = true;
        } else if (s->assurance < c->assurance) {
            snprintf(hint, sizeof hint, "; one cosignature states only %s", assurance_name(s->assurance));
        } else {
            c->agree += !agrees[key];
            agrees[key] = true;
        }
    }
    if (c->agree >= c->threshold) return DSDN_OK;
    if (c->disagree) snprintf(hint, sizeof hint, "; %u signed a different root", c->disagree);
    return dsdn_fail(error, c->disagree ? DSDN_E_ROOT : DSDN_E_UNVERIFIED,
                     "%u of %s confirmed the state after batch %llu as %s, below the threshold of %u%s", c->agree,
                     COUNTED(c->key_cnt, "cosigner", "cosigners"), (unsigned long long)sequence,
                     assurance_name(c->assurance), c->threshold, hint);
}

void cosigners_line(const struct cosigners *c, int width, struct dsdn_text *t)
{
    dsdn_text_format(t, "%-*s %u of %u (threshold %u, %s), for the state after batch %llu", width, "cosigners:", c->agree,
                     c->key_cnt, c->threshold, assurance_name(c->assurance), (unsigned long long)c->sequence);
    if (c->disagree) dsdn_text_format(t, "; %u signed a different root", c->disagree);
    dsdn_text_format(t, "\n");
}

void cosigners_member(const struct cosigners *c, struct dsdn_text *t)
{
    dsdn_text_key(t, "cosigners");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "seq", c->sequence);
    dsdn_text_member_u64(t, "listed", c->key_cnt);
    dsdn_text_member_u64(t, "threshold", c->threshold);
    dsdn_text_member_string(t, "assurance", assurance_name(c->assurance));
    dsdn_text_member_u64(t, "agree", c->agree);
    dsdn_text_member_u64(t, "disagree", c->disagree);
    dsdn_text_close(t, '}');
}
