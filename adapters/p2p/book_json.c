/* book_json.c: the address book as JSON, for reading and editing.  It holds all that the binary form holds. */
#include "adapters/p2p/book.h"

#include <jansson.h>

static const char *const scope_names[] = {"unknown", "loopback", "private", "public"};

/* ---- writing ---- */

static json_t *hex(const void *bytes, size_t len)
{
    char text[2 * PEER_RECORD_MAX + 1];
    dsdn_hex_encode(bytes, len, text);
    return json_string(text);
}

static json_t *entry_to_json(const struct book_entry *e)
{
    char address[IP_TEXT_CAP];
    return json_pack("{so ss ss ss ss ss so sb sI sI sI sI sI si so}", "node_id", hex(e->key, 32), "address", ip_format(&e->address, address),
                     "role", peer_role_name(e->role), "class", peer_class_name(e->class_), "source", book_source_name(e->source),
                     "source_scope", scope_names[e->scope], "source_group", hex(&e->source_group, 8), "tried", e->tried, "added",
                     (json_int_t)e->added_s, "last_seen", (json_int_t)e->seen_s, "last_successful_connect", (json_int_t)e->connected_s,
                     "successes", (json_int_t)e->successes, "failures", (json_int_t)e->failures, "failures_in_row", e->failures_in_row,
                     "record", hex(e->record, e->record_len));
}

char *book_to_json(const struct book *b)
{
    json_t *peers = json_array();
    int failed = 0;
    for (uint32_t i = 0; i < b->cnt; i++) failed |= json_array_append_new(peers, entry_to_json(b->entries[i]));
    json_t *all = json_pack("{so so sI s[oo] so}", "genesis", hex(b->genesis, 32), "secret", hex(b->secret, 16), "counter",
                            (json_int_t)b->counter, "anchors", hex(b->anchors[0], 32), hex(b->anchors[1], 32), "peers", peers);
    char *text = all && !failed ? json_dumps(all, JSON_INDENT(2)) : NULL;
    json_decref(all);
    return text;
}

/* ---- reading ---- */

struct fields {
    const json_t *object;
    const char *wrong; /* the name of a field that is missing or invalid */
};

static const char *get_text(struct fields *f, const char *name)
{
    const char *text = json_string_value(json_object_get(f->object, name));
    if (!text) f->wrong = name;
    return text ? text : "";
}

static bool unhex(const char *text, void *out, size_t len)
{
    return text && strlen(text) == 2 * len && dsdn_hex_decode(text, len, out);
}

static void get_hex(struct fields *f, const char *name, void *out, size_t len)
{
    if (!unhex(get_text(f, name), out, len)) f->wrong = name;
}

static uint64_t get_number(struct fields *f, const char *name, uint64_t max)
{
    const json_t *number = json_object_get(f->object, name);
    if (!json_is_integer(number) || (uint64_t)json_integer_value(number) > max) f->wrong = name;
    return (uint64_t)json_integer_value(number);
}

static const char *role_name(uint8_t i)
{
    return peer_role_name(i);
}

static const char *class_name(uint8_t i)
{
    return peer_class_name(i);
}

static const char *source_name(uint8_t i)
{
    return book_source_name(i);
}

static const char *scope_name(uint8_t i)
{
    return scope_names[i];
}

static uint8_t get_choice(struct fields *f, const char *name, const char *(*name_of)(uint8_t i), uint8_t cnt)
{
    const char *text = get_text(f, name);
    for (uint8_t i = 0; i < cnt; i++)
        if (strcmp(text, name_of(i)) == 0) return i;
    f->wrong = name;
    return 0;
}

static int entry_from_json(const json_t *object, size_t index, struct book *b, struct dsdn_error *error)
{
    struct fields f = {object, NULL};
    struct book_entry e = {.tried = json_is_true(json_object_get(object, "tried"))};
    struct peer_record decoded;
    uint8_t bytes[PEER_RECORD_MAX];
    const struct dsdn_view record = {bytes, strlen(get_text(&f, "record")) / 2};
    get_hex(&f, "node_id", e.key, 32);
    get_hex(&f, "source_group", &e.source_group, 8);
    if (!ip_parse(get_text(&f, "address"), P2P_PORT, &e.address)) f.wrong = "address";
    e.role = get_choice(&f, "role", role_name, ROLE_CNT);
    e.class_ = get_choice(&f, "class", class_name, 3);
    if (e.class_ > CLASS_DATACENTER) e.class_ = CLASS_NONE;
    e.source = get_choice(&f, "source", source_name, SOURCE_CNT);
    e.scope = get_choice(&f, "source_scope", scope_name, IP_PUBLIC + 1);
    e.added_s = (uint32_t)get_number(&f, "added", UINT32_MAX);
    e.seen_s = (uint32_t)get_number(&f, "last_seen", UINT32_MAX);
    e.connected_s = (uint32_t)get_number(&f, "last_successful_connect", UINT32_MAX);
    e.successes = (uint32_t)get_number(&f, "successes", UINT32_MAX);
    e.failures = (uint32_t)get_number(&f, "failures", UINT32_MAX);
    e.failures_in_row = (uint8_t)get_number(&f, "failures_in_row", UINT8_MAX);
    /* Peers would ban us for passing on an edited record. */
    if (record.len > sizeof bytes || !unhex(get_text(&f, "record"), bytes, record.len) ||
        (record.len && (peer_record_decode(record, &decoded) || !peer_record_verify(record))))
        f.wrong = "record";
    if (f.wrong) return dsdn_fail(error, DSDN_E_MALFORMED, "peers[%zu].%s is missing or invalid", index, f.wrong);
    return book_restore(b, &e, record, error);
}

static int read_book(const json_t *all, struct book *b, struct dsdn_error *error)
{
    struct fields f = {all, NULL};
    const json_t *peers = json_object_get(all, "peers"), *anchors = json_object_get(all, "anchors");
    get_hex(&f, "genesis", b->genesis, 32);
    get_hex(&f, "secret", b->secret, 16);
    b->counter = get_number(&f, "counter", UINT64_MAX);
    for (size_t i = 0; i < BOOK_ANCHORS; i++)
        if (!unhex(json_string_value(json_array_get(anchors, i)), b->anchors[i], 32)) f.wrong = "anchors";
    if (!json_is_array(peers)) f.wrong = "peers";
    int rc = f.wrong ? dsdn_fail(error, DSDN_E_MALFORMED, "%s is missing or invalid", f.wrong) : DSDN_OK;
    for (size_t i = 0; i < json_array_size(peers) && !rc; i++) rc = entry_from_json(json_array_get(peers, i), i, b, error);
    return rc;
}

int book_from_json(struct dsdn_view text, struct book *b, struct dsdn_error *error)
{
    json_error_t why;
    json_t *all = json_loadb((const char *)text.bytes, text.len, 0, &why);
    *b = (struct book){.cnt = 0};
    if (!all) return dsdn_fail(error, DSDN_E_MALFORMED, "the address book is not JSON: line %d: %s", why.line, why.text);
    int rc = read_book(all, b, error);
    json_decref(all);
    if (rc) {
        book_clear(b);
        *b = (struct book){.cnt = 0};
    }
    return rc;
}
