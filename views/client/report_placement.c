/* report_placement.c: why the replicas of an object are where they are, and why some are missing. */
#include "views/client/report_placement.h"

#include "log/array.h"
#include "log/bucket_objects.h"
#include "roles/dsdn.h"
#include "roles/duties/duties.h"
#include "roles/registry/queries.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "roles/storage/seniority.h"
#include "roles/storage/stripe.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

static const char *const reasons[] = {
    [DSDN_DUTY_REASON_LIVE] = "stores it, and has proved it",
    [DSDN_DUTY_REASON_SUSPECT] = "lost it or failed a challenge, and must prove again that it stores it",
    [DSDN_DUTY_REASON_ASSIGNED] = "is assigned to receive it",
    [DSDN_DUTY_REASON_HEALING] = "is assigned to fetch it from another node, to replace a missing copy",
    [DSDN_DUTY_REASON_OBJECT_DELETED] = "drops it: its owner deleted the object",
    [DSDN_DUTY_REASON_CHUNK_DELETED] = "drops it: its owner deleted the chunk",
    [DSDN_DUTY_REASON_SURPLUS] = "drops it: enough other nodes store it",
    [DSDN_DUTY_REASON_NODE_INACTIVE] = "keeps it, but does not count: the node is not active",
    [DSDN_DUTY_REASON_OBJECT_RENEWED] = "drops it: the object was declared again",
    [DSDN_DUTY_REASON_ASKED] = "stores it, and has been challenged to prove it",
    [DSDN_DUTY_REASON_RENT_ENDED] = "drops it: its owner's rent ran out",
    [DSDN_DUTY_REASON_MOVING] = "serves it until another node has it"};

static void print_node(const struct report *r, uint32_t node)
{
    const struct dsdn_state *s = r->state;
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    char id[17], zone[REPORT_NAME_LEN];
    dsdn_hex_encode(n->id, 8, id);
    fprintf(r->out, "node %s  zone %s", id, report_name(dsdn_zone_at(s, n->zone)->name, 32, zone));
}

/* The command that shows the events which made a replica what it is. */
static void print_proof(const struct report *r, const struct dsdn_duty *d)
{
    const struct dsdn_state *s = r->state;
    char chunk[65], node[65];
    dsdn_hex_encode(dsdn_chunk_at(s, d->chunk)->chunk, 32, chunk);
    dsdn_hex_encode(dsdn_node_at(s, d->node)->id, 32, node);
    fprintf(r->out, "    dsdn-replay why '%s/log' --table replica --key %s/%s --require authorised\n", r->dir, chunk, node);
}

struct copy {
    uint32_t index, place; /* of its chunk; and of the copy among all */
    struct dsdn_duty duty;
};

static int by_chunk(const void *a, const void *b)
{
    const struct copy *x = a, *y = b;
    if (x->index != y->index) return x->index < y->index ? -1 : 1;
    return x->place < y->place ? -1 : x->place > y->place;
}

/* The chunks of a report. */
struct selection {
    uint32_t object;
    const uint32_t *numbers; /* in place of the object: by the row of a chunk */
};

/* DSDN_NO_ROW: it is not selected. */
static uint32_t number_in(const struct dsdn_state *s, struct selection chunks, uint32_t chunk)
{
    if (chunks.numbers) return chunks.numbers[chunk];
    return dsdn_chunk_at(s, chunk)->object == chunks.object ? dsdn_chunk_at(s, chunk)->index : DSDN_NO_ROW;
}

/* Their copies, chunk after chunk; `prefix`: only those of nodes whose id begins like this. */
static int find_copies(const struct dsdn_state *s, struct selection chunks, const char *prefix, struct copy **copies, uint32_t *cnt,
                       struct dsdn_error *error)
{
    struct dsdn_follower f;
    struct dsdn_duty d;
    uint32_t before = DSDN_NO_ROW, cap = 0;
    dsdn_follow(&f, s, DSDN_NO_ROW);
    while (dsdn_follow_next(&f, &d)) {
        char id[65];
        if (number_in(s, chunks, d.chunk) == DSDN_NO_ROW || d.replica == before) continue; /* the first duty says why */
        dsdn_hex_encode(dsdn_node_at(s, d.node)->id, 32, id);
        if (prefix && strncasecmp(id, prefix, strlen(prefix)) != 0) continue;
        before = d.replica;
        if (!ARRAY_ADD(*copies, *cnt, cap, (struct copy){number_in(s, chunks, d.chunk), *cnt, d}))
            return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %u copies", *cnt + 1);
    }
    if (*cnt) qsort(*copies, *cnt, sizeof **copies, by_chunk);
    return DSDN_OK;
}

/* Other reasons come from the node, the object or the rent, and did not begin when the replica entered its state. */
static bool is_replica_state(const struct dsdn_duty *d)
{
    return d->reason == DSDN_DUTY_REASON_LIVE || d->reason == DSDN_DUTY_REASON_SUSPECT || d->reason == DSDN_DUTY_REASON_ASSIGNED ||
           d->reason == DSDN_DUTY_REASON_HEALING || d->reason == DSDN_DUTY_REASON_MOVING;
}

static void put_copy(const struct report *r, const struct copy *copy)
{
    const struct dsdn_duty *d = &copy->duty;
    const struct dsdn_row_node *n = dsdn_node_at(r->state, d->node);
    char zone[REPORT_NAME_LEN];
    dsdn_text_open(r->json, '{');
    dsdn_text_member_u64(r->json, "chunk", copy->index);
    dsdn_text_member_hex(r->json, "node", n->id, 32);
    dsdn_text_member_string(r->json, "zone", report_name(dsdn_zone_at(r->state, n->zone)->name, 32, zone));
    dsdn_text_member_string(r->json, "duty", dsdn_follow_duty_name(d->duty));
    dsdn_text_member_string(r->json, "reason", dsdn_follow_reason_name(d->reason));
    if (is_replica_state(d)) dsdn_text_member_u64(r->json, "since_ms", dsdn_replica_at(r->state, d->replica)->since_ms);
    dsdn_text_close(r->json, '}');
}

/* One line a copy, and with `prefix` the way to its proof. */
static int print_copies(const struct report *r, struct selection chunks, const char *prefix, struct dsdn_error *error)
{
    const struct dsdn_state *s = r->state;
    struct copy *copies = NULL;
    uint32_t cnt = 0;
    int rc = find_copies(s, chunks, prefix, &copies, &cnt, error);
    report_open_list(r, "replicas");
    for (uint32_t i = 0; i < cnt && !rc; i++) {
        const struct dsdn_duty *d = &copies[i].duty;
        time_t seconds = (time_t)(dsdn_replica_at(s, d->replica)->since_ms / 1000);
        struct tm tm;
        char since[32];
        strftime(since, sizeof since, "%Y-%m-%d %H:%M:%S", gmtime_r(&seconds, &tm));
        fprintf(r->out, "chunk %u  ", copies[i].index);
        print_node(r, d->node);
        fprintf(r->out, "  %s", report_translate(r->words, reasons[d->reason]));
        if (is_replica_state(d)) fprintf(r->out, " (since %s UTC)", since);
        fputc('\n', r->out);
        if (d->duty == DSDN_DUTY_HOLD && dsdn_replica_at(s, d->replica)->state == DSDN_REPLICA_SUSPECT &&
            dsdn_replica_protected(s, d->chunk, d->node))
            report_line(r, "    %s", TR(r, "it is protected: it stays in the log, and counts again when its node is active and proves it"));
        if (prefix) print_proof(r, d);
        put_copy(r, &copies[i]);
    }
    dsdn_text_close(r->json, ']');
    free(copies);
    if (!rc && !cnt && prefix)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "no node whose id begins with %.64s has a copy of it", prefix);
    return rc;
}

static bool among(uint32_t node, const uint32_t *nodes, uint32_t cnt)
{
    while (cnt--)
        if (nodes[cnt] == node) return true;
    return false;
}

/* Why a node that may store data is not given this chunk. */
static const char *obstacle(const struct report *r, uint32_t chunk, uint32_t node)
{
    const struct dsdn_state *s = r->state;
    const uint32_t *failed = NULL;
    uint32_t nodes[DSDN_STRIPE_NODES];
    struct dsdn_stripe stripe;
    if (dsdn_node_at(s, node)->retiring) return "retiring";
    if (dsdn_node_at(s, node)->unplaced) return "joining";
    if (!dsdn_stripe_of(s, chunk, &stripe)) return "free";
    uint32_t failed_cnt = dsdn_rebuild_failures(s, chunk, &failed);
    if (among(node, failed, failed_cnt)) return TR(r, "could not decode it");
    return among(node, nodes, dsdn_stripe_nodes(s, &stripe, nodes)) ? TR(r, "has another piece of its stripe") : "free";
}

static void print_refusals(const struct report *r, uint32_t chunk, const struct dsdn_placement *planned,
                           uint64_t now_ms)
{
    const struct dsdn_state *s = r->state;
    uint32_t size = dsdn_chunk_at(s, chunk)->size;
    for (uint32_t node = 0; node < s->tables[dsdn_TABLE_node].row_end; node++) {
        dsdn_outcome no = dsdn_gate_store(dsdn_node_at(s, node), size, now_ms);
        if (dsdn_query_replica(s, chunk, node) != DSDN_NO_ROW || among(node, planned->node, planned->cnt))
            continue;
        fprintf(r->out, "    ");
        print_node(r, node);
        fprintf(r->out, "  %s\n", no ? dsdn_code_name(&dsdn_catalogue, DSDN_OUTCOME_CODE(no)) : obstacle(r, chunk, node));
    }
}

static void put_missing(const struct report *r, uint32_t index, uint32_t want, const struct dsdn_heal *heal)
{
    dsdn_text_open(r->json, '{');
    dsdn_text_member_u64(r->json, "chunk", index);
    dsdn_text_member_u64(r->json, "copies_needed", want);
    dsdn_text_key(r->json, "has_source");
    dsdn_text_bool(r->json, heal->source != DSDN_NO_ROW);
    report_open_list(r, "next_nodes");
    for (uint32_t i = 0; i < heal->targets.cnt; i++) dsdn_text_hex(r->json, dsdn_node_at(r->state, heal->targets.node[i])->id, 32);
    dsdn_text_close(r->json, ']');
    dsdn_text_close(r->json, '}');
}

/* Who gets the copies that a chunk lacks. */
static void print_missing(const struct report *r, uint32_t chunk, uint32_t index)
{
    const struct dsdn_state *s = r->state;
    struct dsdn_heal heal;
    uint64_t now_ms = dsdn_head(s)->time_ms;
    if (!dsdn_heal_plan(s, now_ms, chunk, &heal)) return;
    uint32_t want = dsdn_placement_want(s, chunk);
    put_missing(r, index, want, &heal);
    for (uint32_t i = 0; i < heal.targets.cnt; i++) {
        fprintf(r->out, "chunk %u  ", index);
        print_node(r, heal.targets.node[i]);
        fprintf(r->out, "  %s\n", TR(r, "will be assigned next"));
    }
    const uint32_t *failed;
    if (heal.source == DSDN_NO_ROW && dsdn_piece_rebuildable(s, chunk))
        fprintf(r->out, "chunk %u  %s\n", index, TR(r, "it will be decoded from the other pieces of its stripe"));
    else if (heal.source == DSDN_NO_ROW && dsdn_rebuild_failures(s, chunk, &failed) == DSDN_REBUILD_FAILURES)
        fprintf(r->out, "chunk %u  %s\n", index, TR(r, "nodes could not decode it from the other pieces: upload the file again"));
    else if (heal.source == DSDN_NO_ROW)
        fprintf(r->out, "chunk %u  %s\n", index, TR(r, "no node has a live replica: only its owner can upload it"));
    if (heal.targets.cnt >= want) return;
    fprintf(r->out, "chunk %u  ", index);
    report_line(r, TR(r, "%u more needed, but no other node can take it:"), want - heal.targets.cnt);
    print_refusals(r, chunk, &heal.targets, now_ms);
}

int report_placement(const struct report *r, uint32_t object, const char *prefix, struct dsdn_error *error)
{
    const struct dsdn_row_object *o = dsdn_object_at(r->state, object);
    dsdn_text_member_string(r->json, "type", "object");
    int rc = print_copies(r, (struct selection){.object = object}, prefix, error);
    if (!rc && bucket_is_head(o->root)) report_line(r, "%s", TR(r, "this is the head of a bucket, which has no chunks; see `dsdn bucket status`"));
    report_open_list(r, "missing");
    for (uint32_t i = 0, found = 0; !rc && !prefix && found < o->declared_cnt && i < o->chunk_count; i++) {
        uint32_t chunk = dsdn_query_chunk(r->state, object, i);
        if (chunk == DSDN_NO_ROW) continue;
        found++;
        print_missing(r, chunk, i);
    }
    dsdn_text_close(r->json, ']');
    return rc;
}

int report_chunks_placement(const struct report *r, const uint8_t *keys, uint32_t cnt, const char *prefix, struct dsdn_error *error)
{
    size_t len = (r->state->tables[dsdn_TABLE_chunk].row_end + (size_t)1) * sizeof(uint32_t);
    uint32_t *numbers = malloc(len);
    int rc = DSDN_OK;
    if (!numbers) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of chunks");
    memset(numbers, 0xff, len); /* DSDN_NO_ROW */
    for (uint32_t i = 0; !rc && i < cnt; i++) {
        uint32_t chunk = dsdn_chunk_find(r->state, keys + 32 * (size_t)i);
        if (chunk == DSDN_NO_ROW)
            rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "chunk %u was replaced in the meantime; run the command again", i);
        else
            numbers[chunk] = i;
    }
    if (!rc) rc = print_copies(r, (struct selection){.numbers = numbers}, prefix, error);
    free(numbers);
    report_open_list(r, "missing");
    for (uint32_t i = 0; !rc && !prefix && i < cnt; i++) print_missing(r, dsdn_chunk_find(r->state, keys + 32 * (size_t)i), i);
    dsdn_text_close(r->json, ']');
    return rc;
}
