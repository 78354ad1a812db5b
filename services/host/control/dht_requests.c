#include "services/host/control/dht_requests.h"

#include "roles/storage/queries.h"
#include "services/host/p2p/dht.h"
#include "sinks/transfer/find.h"

#include <stdio.h>
#include <stdlib.h>

static const char *const usual_services[] = {"network", "history", "gateway", "s3"};

enum { SERVICES = sizeof usual_services / sizeof *usual_services };

static int parse_key(const char *text, const char *what, uint8_t key[32], struct dsdn_error *error)
{
    if (strlen(text) == 64 && dsdn_hex_decode(text, 32, key)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "%s is 64 hexadecimal digits, not \"%.70s\"", what, text);
}

static void put_bool(struct dsdn_text *t, const char *key, bool value)
{
    dsdn_text_key(t, key);
    dsdn_text_bool(t, value);
}

static void open_array(struct dsdn_text *t, const char *key)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, '[');
}

/* The object stays open. */
static void open_peer(struct dsdn_text *t, const uint8_t key[32], const char *address)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "node_id", key, 32);
    dsdn_text_member_string(t, "address", address);
}

/* ---- lookups ---- */

struct question {
    bool of_record;
    uint8_t key[32];
    const char *services[SERVICES];
    uint32_t cnt;
    struct dht_result results[SERVICES];
};

static int parse(const struct request *r, struct question *q, struct dsdn_error *error)
{
    *q = (struct question){.of_record = strcmp(r->name, "find") == 0, .services = {r->arguments[0]}, .cnt = r->cnt ? 1 : SERVICES};
    if (q->of_record) return parse_key(r->arguments[0], "a key", q->key, error);
    if (!r->cnt) memcpy(q->services, usual_services, sizeof usual_services);
    if (dht_is_service_name(q->services[0])) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the name of a service is 1 to 32 of a-z, 0-9 and '-', not \"%.40s\"", q->services[0]);
}

static void write_record(const struct peer_record *r, struct dsdn_text *t)
{
    char address[IP_TEXT_CAP];
    dsdn_text_member_hex(t, "node_id", r->key, 32);
    dsdn_text_member_u64(t, "counter", r->counter);
    dsdn_text_member_string(t, "role", peer_role_name(r->role));
    dsdn_text_member_string(t, "class", peer_class_name(r->class_));
    open_array(t, "addresses");
    for (uint32_t i = 0; i < r->address_cnt; i++) dsdn_text_string(t, ip_format(&r->addresses[i], address));
    dsdn_text_close(t, ']');
    open_array(t, "relays");
    for (uint32_t i = 0; i < r->relay_cnt; i++) {
        open_peer(t, r->relays[i].key, ip_format(&r->relays[i].address, address));
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void write_providers(const struct question *q, struct dsdn_text *t)
{
    char address[IP_TEXT_CAP];
    open_array(t, "providers");
    for (uint32_t i = 0; i < q->cnt; i++)
        for (const struct dht_provider *p = q->results[i].providers; p < q->results[i].providers + q->results[i].provider_cnt; p++) {
            open_peer(t, p->key, ip_format(&p->address, address));
            dsdn_text_member_string(t, "service", q->services[i]);
            put_bool(t, "registered", p->registered);
            dsdn_text_member_u64(t, "time_ms", p->time_ms);
            dsdn_text_close(t, '}');
        }
    dsdn_text_close(t, ']');
}

static int write_answer(const struct question *q, struct dsdn_text *t, struct dsdn_error *error)
{
    uint32_t answered = 0;
    bool found = false;
    for (uint32_t i = 0; i < q->cnt; i++) answered += q->results[i].answered, found |= q->results[i].found;
    if (!found && !answered) return dsdn_fail(error, DSDN_E_IO, "no server of the DHT answered; `dsdn peers why` shows the attempts to connect");
    if (!found && q->of_record) return dsdn_fail(error, DSDN_E_NOT_FOUND, "no record of this key was found (servers that answered: %u)", answered);
    put_bool(t, "done", true);
    dsdn_text_member_u64(t, "answered", answered);
    if (q->of_record)
        write_record(&q->results[0].record, t);
    else
        write_providers(q, t);
    return DSDN_OK;
}

/* AGAIN: a lookup is not done. */
static int poll_lookups(struct p2p *p, struct question *q, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < q->cnt; i++) {
        if (!p2p_look_up(p, q->of_record ? q->key : NULL, q->services[i], &q->results[i]))
            return dsdn_fail(error, DSDN_E_IO, "too many lookups are open; try again in a few seconds");
        if (!q->results[i].done) rc = DSDN_E_AGAIN;
    }
    for (uint32_t i = 0; i < q->cnt && !rc; i++) p2p_end_lookup(p, q->of_record ? q->key : NULL, q->services[i]);
    return rc;
}

int dht_requests_look_up(struct p2p *p, const struct request *r, struct dsdn_text *t, struct dsdn_error *error)
{
    struct question q;
    int rc = parse(r, &q, error);
    if (!rc) rc = poll_lookups(p, &q, error);
    if (rc != DSDN_E_AGAIN) return rc ? rc : write_answer(&q, t, error);
    put_bool(t, "done", false);
    return DSDN_OK;
}

int dht_requests_join(struct p2p_options options, const struct request *r, struct dsdn_text *t, struct dsdn_error *error)
{
    struct question q;
    struct dsdn_lines lines;
    struct p2p *p = NULL;
    dsdn_lines_init(&lines, false, DSDN_ERROR_LINE);
    options.listen = options.address = NULL;
    options.key = NULL;
    options.role = ROLE_NONE;
    options.history_days = P2P_HISTORY_NONE;
    int rc = parse(r, &q, error);
    if (!rc) rc = p2p_open(&options, &lines, &p, error);
    if (!rc)
        while ((rc = poll_lookups(p, &q, error)) == DSDN_E_AGAIN) (void)p2p_turn(p, 50);
    p2p_close(p);
    return rc ? rc : write_answer(&q, t, error);
}

/* ---- holders ---- */

static void write_holder(const struct dsdn_state *s, uint32_t row, uint32_t chunks, struct dsdn_text *t)
{
    const struct dsdn_row_node *node = dsdn_node_at(s, row);
    char text[sizeof node->address + 1];
    (void)snprintf(text, sizeof text, "%.*s", (int)node->address_len, (const char *)node->address);
    open_peer(t, node->id, text);
    (void)snprintf(text, sizeof text, "%.32s", (const char *)dsdn_zone_at(s, node->zone)->name);
    dsdn_text_member_string(t, "zone", text);
    dsdn_text_member_u64(t, "chunks", chunks);
    dsdn_text_close(t, '}');
}

int dht_requests_holders(const struct dsdn_state *s, const struct request *r, struct dsdn_text *t, struct dsdn_error *error)
{
    uint8_t name[32];
    uint32_t object, chunks = 0, rows[DSDN_REPLICAS_MAX];
    int rc = parse_key(r->arguments[0], "the hash of a file", name, error);
    if (rc) return rc;
    if (!s) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the holders come from the state of a running daemon; name its directory with --data");
    if (dsdn_find_file(s, name, NULL, &object) != DSDN_FOUND_FILE) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log has no public file with this hash");
    uint32_t node_cnt = s->tables[dsdn_TABLE_node].row_end, *held = calloc(node_cnt + 1, sizeof *held);
    if (!held) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the list of holders");
    for (uint32_t chunk; (chunk = dsdn_query_chunk(s, object, chunks)) != DSDN_NO_ROW; chunks++)
        for (uint32_t i = dsdn_query_replicas(s, chunk, rows); i--;)
            held[rows[i]] += dsdn_replica_at(s, dsdn_query_replica(s, chunk, rows[i]))->state == DSDN_REPLICA_LIVE;
    dsdn_text_member_u64(t, "chunks", chunks);
    open_array(t, "holders");
    for (uint32_t row = 0; row < node_cnt; row++)
        if (held[row]) write_holder(s, row, held[row], t);
    dsdn_text_close(t, ']');
    free(held);
    return DSDN_OK;
}
