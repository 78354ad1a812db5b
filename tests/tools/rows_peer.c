/* rows_peer: a peer that serves the rows of a checkpoint under a root that it signs with the given
 * validators' keys.
 *
 * usage: rows_peer CHECKPOINT HOST:PORT MANNER AGE_SECONDS TERABYTES OWNER KEY_FILE...
 * MANNER is honest, false, partial or silent.  Or the vote is forged, for another branch, or by a stranger.
 * It adds generated nodes and files, a terabyte of which becomes OWNER's.  It prints its traffic whenever a
 * link ends. */
#include "log/key_file.h"
#include "net/clock.h"
#include "roles/dsdn.h"
#include "roles/generator/bulk.h"
#include "services/host/p2p/rows.h"
#include "sinks/rows/server.h"
#include "statemachine/checkpoint.h"
#include "tests/support/rows_extras.h"

#include <stdio.h>
#include <stdlib.h>

static struct dsdn_error error;
static struct dsdn_engine *engine;
static struct rows_server server;
static const char *manner;
static unsigned questions;

static void must(int rc)
{
    if (!rc) return;
    (void)fprintf(stderr, "rows_peer: %s\n", error.message);
    exit(1);
}

static void on_up(void *self, struct swarm_peer *peer)
{
    const struct rows_tally *t = &server.roots->tally;
    const struct rows_offer offer = {t->statement.sequence, t->statement.sequence, server.roots->time_ms,
                                     t->cnt, ROWS_READY};
    (void)self;
    (void)swarm_send(peer, KIND_ROWS_OFFER, (struct dsdn_view){(const uint8_t *)&offer, sizeof offer});
}

static void on_down(void *self, struct swarm_peer *peer)
{
    (void)self;
    if (questions)
        printf("{\"bytes\":%llu,\"questions\":%u}\n", (unsigned long long)peer->sent + peer->received,
               questions);
    questions = 0;
}

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct rows_out answer = {.failed = false}, page = answer;
    const struct dsdn_view question = {m->body.bytes + 4, m->body.len - 4};
    const size_t offset = dsdn_load32(m->body.bytes);
    int rc = rows_server_answer(&server, dsdn_engine_state(engine), question, &answer, NULL);
    (void)self;
    questions++;
    if (strcmp(manner, "honest") != 0) { /* so that the lie is in a proof or a list */
        const size_t extras = extras_offset(&server, dsdn_engine_state(engine), question);
        if (extras < answer.buffer.len) answer.buffer.len = extras;
    }
    if (!rc && *question.bytes == ROWS_KEYS && !strcmp(manner, "false"))
        answer.buffer.bytes[answer.buffer.len / 2] ^= 1;
    if (!rc && *question.bytes == ROWS_OWNED && !strcmp(manner, "partial")) answer.buffer.len -= 32;
    const size_t left = answer.buffer.len - offset;
    rows_put_number(&page, answer.buffer.len, 4);
    if (left) rows_put(&page, answer.buffer.bytes + offset, left < ROWS_PAGE_BYTES ? left : ROWS_PAGE_BYTES);
    if (*question.bytes != ROWS_OWNED || strcmp(manner, "silent") != 0)
        swarm_respond(peer, m->kind, m->request, rc ? SWARM_NOT_FOUND : SWARM_OK, rows_written(&page));
    rows_free(&answer);
    rows_free(&page);
}

/* The owner's generated files are older than its real ones, so that no name is looked for in them. */
static void grow(struct dsdn_state *s, uint32_t terabytes, const char *owner_hex)
{
    const struct dsdn_bulk bulk = dsdn_bulk_of(terabytes);
    uint8_t owner[32], key[32];
    must(!dsdn_hex_decode(owner_hex, 32, owner) || dsdn_bulk_fill(s, &bulk, &error));
    for (uint32_t i = 0; i < bulk.files; i++) {
        dsdn_bulk_key("object", i, key);
        struct dsdn_row_object *o = dsdn_object_edit_indexed(s, dsdn_object_find(s, key));
        memcpy(o->owner, owner, 32);
        o->declared_ms = 1;
        dsdn_lease_edit(s, dsdn_lease_find(s, owner))->objects++;
    }
    dsdn_state_settle(s);
}

static void vote(const char *key_file)
{
    struct dsdn_sign_key key;
    must(dsdn_key_file_load(key_file, &key, &error));
    if (!strcmp(manner, "stranger")) memcpy(server.roots->tally.signers.validators->key, key.public_key, 32);
    const struct rows_vote v =
        rows_vote_make(&server.roots->tally.statement, (struct rows_finality){0, 0, 0}, &key);
    must(!rows_tally_add(&server.roots->tally, (struct dsdn_view){(const uint8_t *)&v, sizeof v}));
    if (!strcmp(manner, "forged")) server.roots->tally.votes->signature[0] ^= 1;
}

int main(int argc, char **argv)
{
    static const struct swarm_kind kinds[] = {
        {KIND_ROWS, LANE_BULK, ROWS_QUESTION_MAX, 4 + ROWS_PAGE_BYTES, false},
        {KIND_ROWS_OFFER, LANE_GOSSIP, sizeof(struct rows_offer), 0, false},
        {0, LANE_CONTROL, 0, 0, false}};
    static const struct swarm_protocol protocol = {
        .kinds = kinds, .up = on_up, .down = on_down, .message = on_message};
    static const struct dsdn_lines lines = {.fd = 2};
    struct p2p *p2p;
    if (argc < 8) return 2;
    manner = argv[3];
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    must(dsdn_checkpoint_restore(&dsdn_catalogue, &(struct dsdn_checkpoint_options){.threads = 1, .skip_verify = true},
                                 &dsdn_io_system, argv[1], &engine, NULL, &error));
    struct dsdn_state *s = dsdn_engine_state_for_restore(engine);
    dsdn_sys_head_edit(s, 0)->time_ms -= 1000 * strtoull(argv[4], NULL, 10);
    if (!strcmp(manner, "branch")) dsdn_sys_head_edit(s, 0)->batch_hash[0] ^= 1;
    if (strtoul(argv[5], NULL, 10)) grow(s, (uint32_t)strtoul(argv[5], NULL, 10), argv[6]);
    must(rows_server_advance(&server, engine, NULL, &error));
    for (int i = 7; i < argc; i++) vote(argv[i]);
    struct p2p_options options = {.listen = argv[2], .role = ROLE_STORAGE, .without_parts = true};
    memcpy(options.genesis, dsdn_head(s)->genesis, 32);
    must(p2p_open(&options, &lines, &p2p, &error) || swarm_add(p2p->swarm, &protocol, NULL, &error));
    printf("{\"peers\":%u}\n", listener_address(p2p->listener).port);
    for (bool more = false;;) more = p2p_turn(p2p, more ? 0 : 50);
}
