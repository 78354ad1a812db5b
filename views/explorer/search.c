/* search.c: finds everything that a number, an ID, a prefix of an ID or a name can stand for. */
#include "views/explorer/files.h"

#include "roles/delegation/queries.h"
#include "views/address.h"

#include <ctype.h>
#include <stdio.h>

enum { HITS_MAX = 10, DIGITS_MIN = 4 }; /* of each kind; of a prefix */
enum { MARKET_ROWS_MAX = 20000 };

struct search {
    struct reply *r;
    char text[EXPLORER_TEXT_MAX];
    bool is_id;      /* the text is an ID or a prefix of one */
    bool is_address; /* it is a whole checksummed address */
    struct id_prefix prefix;
    uint32_t found;
};

/* `id` is what the route of that kind takes; `shown` is the ID that matched, if that is another. */
static void put_result(struct search *f, const char *kind, const char *id, const uint8_t *shown, struct dsdn_view name)
{
    struct dsdn_text *t = f->r->t;
    f->found++;
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "kind", kind);
    dsdn_text_member_string(t, "id", id);
    if (shown) dsdn_text_member_hex(t, "hash", shown, 32);
    put_text(t, "name", name.bytes, name.len);
    dsdn_text_close(t, '}');
}

static void put_key(struct search *f, const char *kind, const uint8_t key[32], const uint8_t *shown, struct dsdn_view name)
{
    char id[65];
    dsdn_hex_encode(key, 32, id);
    put_result(f, kind, id, shown, name);
}

static void put_number(struct search *f, const char *kind, uint64_t number, const uint8_t *shown, struct dsdn_view name)
{
    char id[24];
    (void)snprintf(id, sizeof id, "%llu", (unsigned long long)number);
    put_result(f, kind, id, shown, name);
}

static const struct dsdn_view no_name;

static bool name_matches(const struct search *f, struct dsdn_view name)
{
    char text[EXPLORER_TEXT_MAX];
    if (!name.len || name.len >= sizeof text) return false;
    memcpy(text, name.bytes, name.len);
    text[name.len] = 0;
    return strcasestr(text, f->text) != NULL;
}

static bool id_matches(const struct search *f, const uint8_t id[32])
{
    return f->is_id && id_prefix_matches(&f->prefix, id);
}

/* ---- reading the text ---- */

static bool cut_suffix(char *text, const char *suffix)
{
    size_t len = strlen(text), cut = strlen(suffix);
    if (len < cut || strcmp(text + len - cut, suffix) != 0) return false;
    text[len - cut] = 0;
    return true;
}

/* Reads the beginning of a checksummed address, whose characters have five bits each, as whole hex digits. */
static bool address_prefix(const char *text, struct id_prefix *prefix)
{
    static const char alphabet[] = "qpzry9x8gf2tvdw0s3jn54khce6mua7l"; /* BIP 173 */
    char hex[65] = {0};
    uint32_t bits = 0, bit_cnt = 0, digits = 0;
    if (strncasecmp(text, "dsdn1", 5) != 0) return false;
    for (text += 5; *text && digits < 64; text++) {
        const char *at = strchr(alphabet, tolower((unsigned char)*text));
        if (!at) return false;
        bits = (bits & 0xf) << 5 | (uint32_t)(at - alphabet);
        for (bit_cnt += 5; bit_cnt >= 4 && digits < 64; bit_cnt -= 4) hex[digits++] = "0123456789abcdef"[bits >> (bit_cnt - 4) & 0xf];
    }
    return id_prefix_parse(hex, prefix);
}

/* Commands abbreviate IDs with dots, and people copy them with spaces.  A whole address must have the right checksum. */
static int read_text(struct search *f)
{
    const char *text = f->r->query->text;
    text += strspn(text, " \t#");
    memcpy(f->text, text, strlen(text) + 1);
    while (cut_suffix(f->text, " ") || cut_suffix(f->text, "\t") || cut_suffix(f->text, "..") || cut_suffix(f->text, "\u2026")) {}
    (void)cut_suffix(f->text, ".");
    if (!*f->text) return dsdn_fail(f->r->error, DSDN_E_USAGE, "q must be a number, an ID, the beginning of an ID, or a name");
    if (strncasecmp(f->text, "dsdn1", 5) == 0 && strlen(f->text) >= ADDRESS_TEXT_LEN - 1) {
        f->is_id = f->is_address = true;
        f->prefix.digits = 64;
        return address_parse("the address", f->text, f->prefix.bytes, f->r->error);
    }
    bool parsed = address_prefix(f->text, &f->prefix) ||
                  id_prefix_parse(f->text + (strncasecmp(f->text, "0x", 2) == 0 ? 2 : 0), &f->prefix);
    f->is_id = parsed && f->prefix.digits >= DIGITS_MIN;
    return DSDN_OK;
}

/* ---- the kinds ---- */

/* A batch's number, or the place of a transaction or of an event: 12, 12.0 or 12.0.3. */
static void find_place(struct search *f)
{
    char text[EXPLORER_TEXT_MAX], *rest = text;
    uint64_t numbers[3];
    uint32_t cnt = 0;
    struct batch_record batch;
    memcpy(text, f->text, sizeof text);
    while (rest && cnt < 3)
        if (!parse_decimal(strsep(&rest, "."), &numbers[cnt++])) return;
    if (rest || !batch_at(f->r->e, numbers[0], &batch)) return;
    if (cnt == 1) put_number(f, "batch", numbers[0], batch.hash, no_name);
    if (cnt == 1 || numbers[1] >= batch.transactions) return;
    (void)snprintf(text, sizeof text, "%llu.%llu", (unsigned long long)numbers[0], (unsigned long long)numbers[1]);
    put_result(f, "transaction", text, NULL, no_name);
}

static void find_proposals(struct search *f)
{
    const struct dsdn_table *proposals = &f->r->s->tables[dsdn_TABLE_proposal];
    uint64_t wanted;
    uint32_t before = f->found;
    bool numbered = parse_decimal(f->text, &wanted);
    for (uint32_t row = proposals->row_end; row-- && f->found - before < HITS_MAX;) {
        if (!dsdn_table_live(proposals, row)) continue;
        const struct dsdn_row_proposal *p = dsdn_proposal_at(f->r->s, row);
        struct dsdn_view title = {p->title, p->title_len};
        if (numbered ? dsdn_load64_be(p->number) == wanted : name_matches(f, title)) put_number(f, "proposal", dsdn_load64_be(p->number), NULL, title);
    }
}

static void find_validators(struct search *f)
{
    const struct dsdn_table *validators = &f->r->s->tables[dsdn_sys_TABLE_validator];
    for (uint32_t row = 0, before = f->found; row < validators->row_end && f->found - before < HITS_MAX; row++) {
        if (!dsdn_table_live(validators, row)) continue;
        const uint8_t *id = dsdn_sys_validator_at(f->r->s, row)->id;
        struct dsdn_view name = dsdn_validator_name(f->r->s, id);
        if (id_matches(f, id) || name_matches(f, name)) put_key(f, "validator", id, NULL, name);
    }
}

static void find_nodes(struct search *f)
{
    for (uint32_t row = 0, before = f->found; row < f->r->s->tables[dsdn_TABLE_node].row_end && f->found - before < HITS_MAX; row++) {
        const struct dsdn_row_node *n = dsdn_node_at(f->r->s, row);
        struct dsdn_view label = {n->label, n->label_len};
        if (id_matches(f, n->id) || name_matches(f, label)) put_key(f, "node", n->id, NULL, label);
    }
}

/* Anybody can add to these tables, so only their first rows are searched. */
static void find_in_market(struct search *f, uint32_t table)
{
    const struct dsdn_state *s = f->r->s;
    const struct dsdn_table *t = &s->tables[table];
    for (uint32_t row = 0, before = f->found; row < t->row_end && row < MARKET_ROWS_MAX && f->found - before < HITS_MAX; row++) {
        if (!dsdn_table_live(t, row)) continue;
        const uint8_t *key = dsdn_row_at(t, row, t->row_size);
        struct dsdn_view name = table == dsdn_TABLE_model ? (struct dsdn_view){dsdn_model_at(s, row)->name, dsdn_model_at(s, row)->name_len} : no_name;
        if (id_matches(f, key) || name_matches(f, name)) put_key(f, "market", key, NULL, name);
    }
}

static void put_file(struct search *f, uint32_t row)
{
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_object *o = dsdn_object_at(f->r->s, row);
    put_key(f, "file", o->object, file_id(o), no_name);
}

/* A chunk leads to its file, unless it has been erased. */
static void put_chunk(struct search *f, const uint8_t key[32])
{
    const uint32_t row = dsdn_chunk_find(f->r->s, key);
    if (row != DSDN_NO_ROW) put_file(f, dsdn_chunk_at(f->r->s, row)->object);
}

static void find_indexed(struct search *f, enum index_set set, const char *kind)
{
    struct index_hit hits[HITS_MAX];
    uint32_t cnt = index_search(f->r->e->index, set, &f->prefix, hits, HITS_MAX);
    for (uint32_t i = 0; i < cnt; i++) {
        if (set == INDEX_BATCH)
            put_number(f, kind, hits[i].value, hits[i].id, no_name);
        else if (set == INDEX_FILE)
            put_file(f, files_row(f->r->e, hits[i].value));
        else if (i && dsdn_equal32(hits[i].id, hits[i - 1].id))
            continue;
        else if (set == INDEX_CHUNK)
            put_chunk(f, hits[i].id);
        else
            put_key(f, kind, hits[i].id, NULL, no_name);
    }
}

/* A whole ID that nothing else has may be a key that events name but that holds no tokens. */
static void find_others(struct search *f)
{
    uint64_t ordinal;
    if (f->is_address || index_values(f->r->e->index, INDEX_EVENTS, f->prefix.bytes, UINT64_MAX, &ordinal, 1))
        put_key(f, "account", f->prefix.bytes, NULL, no_name);
}

static void find_in_tables(struct search *f)
{
    if (governance_shown(f->r->s)) find_proposals(f);
    find_validators(f);
    find_nodes(f);
    if (market_exists(f->r->s) && !DSDN_SETTING(f->r->s, market_listed)) {
        find_in_market(f, dsdn_TABLE_model);
        find_in_market(f, dsdn_TABLE_contract);
        find_in_market(f, dsdn_TABLE_quote);
    }
}

int route_search(struct reply *r)
{
    struct search f = {.r = r};
    int rc = read_text(&f);
    if (rc) return rc;
    open_member(r->t, "results", '[');
    find_place(&f);
    if (!r->e->log_only) find_in_tables(&f);
    if (f.is_id) {
        find_indexed(&f, r->e->log_only ? INDEX_EVENTS : INDEX_ACCOUNT, "account");
        find_indexed(&f, INDEX_TRANSACTION, "transaction");
        find_indexed(&f, INDEX_FILE, "file");
        find_indexed(&f, INDEX_WORKLOAD, "workload");
        find_indexed(&f, INDEX_BATCH, "batch");
        if (!f.found) find_indexed(&f, INDEX_CHUNK, "file");
    }
    if (f.is_id && f.prefix.digits == 64 && !f.found) find_others(&f);
    dsdn_text_close(r->t, ']');
    return DSDN_OK;
}
