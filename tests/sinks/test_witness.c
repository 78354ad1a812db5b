/* Witnesses without sockets: a quorum of three certifies what it would apply itself, once for each sequence, whoever is
 * killed; whoever was away is brought up to date; a silent authority is replaced. */
#include "tests/support/witness_util.h"

#include "adapters/fallback/certify.h"
#include "sinks/fallback/outage.h"

#include <errno.h>

static struct net net;
static struct member members[MEMBERS];
static struct fol authority; /* the follower of whoever has batches certified */
static struct dsdn_certify *certify;
static struct dsdn_buffer answer;
static uint64_t now_ms; /* of everybody's clock */
static bool of_another_network;
static uint64_t asker; /* the address that frames come from */

/* ---- a network ---- */

static bool no_earlier(void *self, uint64_t sequence, struct dsdn_buffer *out)
{
    return !dsdn_shelf_blob(self, dsdn_follow_store(authority.f), sequence, out, NULL);
}

static int begin(void **state)
{
    (void)state;
    net_open(&net, true, (struct net_parameter[]){{"authority_timeout_ms", 60000}, {"direct_budget", 524288}, {NULL, 0}});
    for (int i = 0; i < MEMBERS; i++) {
        members[i] = (struct member){.key = &net.member[i]};
        fol_open(&members[i].fol, &net);
        member_start(&members[i]);
    }
    fol_open(&authority, &net);
    struct dsdn_certify_options o = {
        .genesis = net.genesis.hash, .members = MEMBERS, .earlier = no_earlier, .self = members[0].shelf};
    certify = dsdn_certify_new(&o);
    now_ms = (START + 3) * BLOCK_MS;
    return 0;
}

static int end(void **state)
{
    (void)state;
    dsdn_certify_free(certify);
    for (int i = 0; i < MEMBERS; i++) {
        member_stop(&members[i]);
        fol_close(&members[i].fol);
    }
    fol_close(&authority);
    net_close(&net);
    return 0;
}

static void read_all(uint64_t height)
{
    fol_read(&authority, height);
    for (int i = 0; i < MEMBERS; i++) {
        fol_read(&members[i].fol, height);
        need(dsdn_witness_turn(members[i].witness, now_ms, false, &error));
    }
}

/* ---- asking ---- */

static struct dsdn_answered ask_member(struct member *m, struct dsdn_view head, struct dsdn_view body)
{
    struct dsdn_answered a;
    struct dsdn_buffer frame = {NULL, 0, 0};
    need(dsdn_buffer_add(&frame, head.bytes, head.len, &error));
    if (body.len) need(dsdn_buffer_add(&frame, body.bytes, body.len, &error));
    need(dsdn_witness_answer(m->witness, asker, frame.bytes, frame.len, now_ms, &answer, &error));
    fol_listen(&m->fol);
    dsdn_buffer_free(&frame);
    need(dsdn_answered_decode(answer.bytes, answer.len, &a, &error));
    return a;
}

static struct dsdn_answered ask(struct member *m, enum dsdn_witness_ask what, uint64_t from, struct dsdn_view body)
{
    struct dsdn_asked asked = {.ask = what, .from = from};
    uint8_t head[DSDN_WITNESS_ASK_LEN];
    memcpy(asked.genesis, net.genesis.hash, 32);
    asked.genesis[3] ^= of_another_network;
    dsdn_asked_encode(&asked, head);
    return ask_member(m, (struct dsdn_view){head, sizeof head}, body);
}

static struct dsdn_view bytes_of(int node)
{
    return (struct dsdn_view){net.nodes[node].bytes, net.nodes[node].len};
}

static void says(const struct dsdn_answered *a, enum dsdn_witness_answer what, const char *text)
{
    char said[400];
    snprintf(said, sizeof said, "%.*s", (int)(a->body.len < 399 ? a->body.len : 399), (const char *)a->body.bytes);
    if (a->answer != what || !strstr(said, text)) fail_msg("answer %d: %s", a->answer, said);
}

/* Frames go to and fro, so many steps or until there is a certificate. */
static bool exchange(int steps, uint8_t *certificate, size_t *len)
{
    struct dsdn_certify_out out;
    struct dsdn_view read;
    dsdn_certify_have(certify, authority.next, true, 1000);
    for (int step = 0; step < steps && !dsdn_certify_done(certify, certificate, len); step++) {
        if (!dsdn_certify_next(certify, now_ms, &out)) {
            now_ms += 100;
        } else if (members[out.member].away) {
            dsdn_certify_lost(certify, out.member, "no connection", now_ms);
        } else {
            ask_member(&members[out.member], out.head, out.body);
            if (members[out.member].lies) answer.bytes[answer.len - 1] ^= 1;
            dsdn_certify_take(certify, out.member, answer.bytes, answer.len, now_ms);
        }
        dsdn_certify_read(certify, &read);
    }
    return dsdn_certify_done(certify, certificate, len);
}

/* Certifies a node with whoever is there, for so many steps; true: it has its certificate, which the authority applies. */
static bool certified(int node, int steps)
{
    static uint8_t certificate[DSDN_CERTIFICATE_MAX];
    struct dsdn_signer_set set;
    struct dsdn_batch batch;
    uint32_t id;
    size_t len;
    assert_true(dsdn_follow_signers(authority.f, DSDN_SET_QUORUM, &id, &set));
    need(dsdn_batch_decode(net.nodes[node].bytes, net.nodes[node].len, &batch, &error));
    need(dsdn_certify_begin(certify, &batch, id, &set, &error));
    if (!exchange(steps, certificate, &len)) return false;
    struct dsdn_buffer blob = {NULL, 0, 0};
    struct dsdn_place place = {.source = DSDN_FOLLOW_QUORUM, .height = batch.header.sequence};
    enum dsdn_verdict verdict;
    need(dsdn_buffer_add(&blob, (const uint8_t *)"DSDC", 4, &error));
    need(dsdn_buffer_add(&blob, certificate, len, &error));
    need(dsdn_buffer_add(&blob, batch.bytes, batch.len, &error));
    need(dsdn_follow_blob(authority.f, &place, blob.bytes, blob.len, &verdict, &error));
    assert_int_equal(verdict, DSDN_BLOB_ACCEPTED);
    fol_listen(&authority);
    need(dsdn_follow_sync(authority.f, &error));
    need(dsdn_shelf_put(members[0].shelf, batch.header.sequence, batch.hash, (struct dsdn_view){certificate, len}, &error));
    dsdn_buffer_free(&blob);
    dsdn_certify_end(certify);
    return true;
}

/* Three blocks, one batch in them. */
static int first_batch(void)
{
    int node = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START, .pool = 1});
    net_block(&net, START + 1);
    net_post(&net, node, false);
    net_block(&net, START + 3);
    read_all(START + 3);
    assert_int_equal(authority.next, 1);
    return node;
}

/* ---- cases ---- */

static void quorum(void **state)
{
    (void)state;
    int tip = first_batch();
    members[2].away = true;
    for (int i = 0; i < 4; i++) { /* the primary is away */
        int next = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1 + i % 3, .time_ms = now_ms});
        assert_true(certified(next, 200));
        fol_is_at(&authority, next);
        tip = next;
    }
    members[1].away = true;
    int next = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 2, .time_ms = now_ms});
    assert_false(certified(next, 200)); /* one of three is none */
    members[2].away = false;
    assert_true(certified(next, 400)); /* and the one that was away is brought up to date first */
    members[1].away = false;
    uint8_t none[DSDN_CERTIFICATE_MAX];
    size_t len;
    exchange(200, none, &len); /* nothing to certify: the rest get what they lack */
    /* The primary comes back and gets the very same bytes: everybody ends with them. */
    net_block(&net, START + 5);
    for (int at = next; at != GENESIS; at = net.nodes[at].parent)
        if (net.nodes[at].parent != GENESIS) net_post(&net, at, true);
    net_block(&net, START + 5 + WINDOW + 2);
    read_all(net.now);
    struct fol late;
    fol_open(&late, &net);
    fol_read(&late, net.now);
    fol_is_at(&late, next);
    for (int i = 0; i < MEMBERS; i++) fol_is_at(&members[i].fol, next);
    assert_int_equal(late.settled, authority.settled);
    fol_close(&late);
}

static void one_for_each_sequence(void **state)
{
    (void)state;
    int tip = first_batch();
    struct member *m = &members[0];
    int a = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 2, .pool = 1, .time_ms = now_ms});
    int b = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 2, .time_ms = now_ms});
    int behind = net_make(&net, &(struct net_batch){.parent = a, .origin = START + 3, .pool = 2, .time_ms = now_ms});
    uint8_t signature[64];
    struct dsdn_answered said = ask(m, DSDN_ASK_SIGN, 0, bytes_of(a));
    assert_int_equal(said.answer, DSDN_ANSWER_SIGNED);
    memcpy(signature, said.body.bytes, 64);
    said = ask(m, DSDN_ASK_SIGN, 0, bytes_of(b));
    says(&said, DSDN_ANSWER_REFUSED, "signed a different batch with this sequence number");
    said = ask(m, DSDN_ASK_SIGN, 0, bytes_of(behind));
    says(&said, DSDN_ANSWER_WAITS, "this validator expects batch 1 next");
    member_restart(m); /* what it signed it knows, and signs again; nothing else */
    read_all(START + 3);
    said = ask(m, DSDN_ASK_SIGN, 0, bytes_of(b));
    says(&said, DSDN_ANSWER_REFUSED, "signed a different batch with this sequence number");
    said = ask(m, DSDN_ASK_SIGN, 0, bytes_of(a));
    assert_int_equal(said.answer, DSDN_ANSWER_SIGNED);
    assert_memory_equal(said.body.bytes, signature, 64);
    struct dsdn_witness_stats stats;
    dsdn_witness_stats(m->witness, &stats);
    assert_int_equal(stats.signed_cnt, 1);
    assert_int_equal(stats.refused, 1);
}

/* Gives a member the certified batch `sequence`. */
static void keeps(struct member *m, uint64_t sequence)
{
    struct dsdn_buffer blob = {NULL, 0, 0};
    assert_true(no_earlier(members[0].shelf, sequence, &blob));
    assert_int_equal(ask(m, DSDN_ASK_KEEP, 0, (struct dsdn_view){blob.bytes, blob.len}).answer, DSDN_ANSWER_KEPT);
    dsdn_buffer_free(&blob);
}

/* Its files are older than its key.  A certificate says so; then it signs nothing that it may have signed before. */
static void put_back(void **state)
{
    struct member *m = &members[1];
    struct dsdn_witness_stats stats;
    char path[8192];
    uint8_t *old;
    size_t len;
    (void)state;
    int batches[4] = {first_batch()};
    snprintf(path, sizeof path, "%s/signed", m->fol.dir.text);
    need(dsdn_io_read_file(&dsdn_io_system, path, 1 << 20, &old, &len, &error));
    for (int i = 1; i < 4; i++)
        batches[i] = net_make(&net, &(struct net_batch){
                                        .parent = batches[i - 1], .origin = START + 3, .pool = i, .time_ms = now_ms});
    members[2].away = true;
    assert_true(certified(batches[1], 200));
    member_stop(m);
    need(dsdn_io_write_file(&dsdn_io_system, path, old, len, &error));
    free(old);
    member_start(m);
    dsdn_witness_stats(m->witness, &stats);
    assert_int_equal(stats.past.code, 0); /* nobody told yet */
    keeps(m, 1);
    struct dsdn_answered said = ask(m, DSDN_ASK_SIGN, 0, bytes_of(batches[2]));
    says(&said, DSDN_ANSWER_REFUSED, "this key signed batch 1, but --data has no record of it");
    dsdn_witness_current(m->witness); /* batch 2 comes next, and may have been signed, too */
    said = ask(m, DSDN_ASK_SIGN, 0, bytes_of(batches[2]));
    says(&said, DSDN_ANSWER_REFUSED, "this key signed batch 1");
    members[2].away = false;
    assert_true(certified(batches[2], 400));
    keeps(m, 2);
    dsdn_witness_stats(m->witness, &stats);
    assert_int_equal(stats.past.code, 0);
    assert_int_equal(ask(m, DSDN_ASK_SIGN, 0, bytes_of(batches[3])).answer, DSDN_ANSWER_SIGNED);
}

static bool no_room;

static ssize_t write_if_room(void *self, int fd, const void *bytes, size_t len, uint64_t offset)
{
    if (!no_room) return dsdn_io_system.pwrite(self, fd, bytes, len, offset);
    errno = ENOSPC;
    return -1;
}

/* What cannot be written down is not signed, and whoever runs the validator hears of it until there is room. */
static void without_room(void **state)
{
    (void)state;
    int tip = first_batch();
    struct member *m = &members[0];
    int next = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    struct dsdn_io disk = dsdn_io_system;
    struct dsdn_witness_stats stats;
    disk.pwrite = write_if_room;
    m->io = &disk;
    member_restart(m);
    read_all(START + 3);
    no_room = true;
    struct dsdn_answered said = ask(m, DSDN_ASK_SIGN, 0, bytes_of(next));
    no_room = false;
    says(&said, DSDN_ANSWER_WAITS, "No space left");
    need(dsdn_witness_turn(m->witness, now_ms, false, &error)); /* the log lacks that batch still */
    dsdn_witness_stats(m->witness, &stats);
    assert_true(stats.full);
    said = ask(m, DSDN_ASK_SIGN, 0, bytes_of(next));
    assert_int_equal(said.answer, DSDN_ANSWER_SIGNED);
    dsdn_witness_stats(m->witness, &stats);
    assert_false(stats.full);
    m->io = NULL;
    member_restart(m);
    /* What the disk has already everybody may read. */
    m->fol.options.io = &disk;
    member_restart(m);
    read_all(START + 3);
    need(dsdn_follow_sync(m->fol.f, &error));
    net_block(&net, START + 4);
    net_post(&net, next, false);
    read_all(START + 4);
    no_room = true;
    said = ask(m, DSDN_ASK_READ, 0, (struct dsdn_view){NULL, 0});
    no_room = false;
    assert_int_equal(said.answer, DSDN_ANSWER_BATCHES);
    assert_int_equal(said.body.len, 8 + net.nodes[tip].len);
    m->fol.options.io = NULL;
    member_restart(m);
}

/* Whoever was away while others applied a batch needs it with a certificate: those others sign it, however late it is. */
static void what_is_applied(void **state)
{
    (void)state;
    int tip = first_batch();
    now_ms += 3600000;
    struct dsdn_answered said = ask(&members[0], DSDN_ASK_SIGN, 0, bytes_of(tip));
    assert_int_equal(said.answer, DSDN_ANSWER_SIGNED);
}

/* KEPT is said of what is on the disk. */
static void what_is_kept(void **state)
{
    (void)state;
    int tip = first_batch();
    int next = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    struct dsdn_buffer blob = {NULL, 0, 0};
    struct dsdn_store_info info;
    members[2].away = true;
    assert_true(certified(next, 200));
    assert_true(no_earlier(members[0].shelf, 1, &blob));
    struct dsdn_answered said = ask(&members[2], DSDN_ASK_KEEP, 0, (struct dsdn_view){blob.bytes, blob.len});
    assert_int_equal(said.answer, DSDN_ANSWER_KEPT);
    dsdn_store_info(dsdn_follow_store(members[2].fol.f), &info);
    assert_int_equal(info.durable_next, 2);
    dsdn_buffer_free(&blob);
    /* A batch that is here may come again in a false wrapping: that is not kept. */
    size_t len;
    uint8_t *forged = net_carrier(&net, tip, true, &len);
    forged[4 + 6 + 1 + 10] ^= 1; /* in its first signature */
    ask(&members[2], DSDN_ASK_KEEP, 0, (struct dsdn_view){forged, len});
    free(forged);
    assert_false(dsdn_shelf_any(members[2].shelf, 0));
    assert_true(dsdn_shelf_any(members[2].shelf, 1));
}

static void what_is_refused(void **state)
{
    (void)state;
    int tip = first_batch();
    struct member *m = &members[1];
    uint64_t right = now_ms;
    int good = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    int stranger = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .by = &net.next, .time_ms = now_ms});
    int bad = net_make(&net, &(struct net_batch){
                                 .parent = tip, .origin = START + 3, .pool = 2, .bad_bundle = true, .time_ms = now_ms});
    int unread = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 9, .time_ms = now_ms + 6 * BLOCK_MS});
    struct dsdn_answered said;
    now_ms = right - 120001;
    said = ask(m, DSDN_ASK_SIGN, 0, bytes_of(good));
    says(&said, DSDN_ANSWER_REFUSED, "two minutes ahead of this member's clock");
    now_ms = right;
    said = ask(m, DSDN_ASK_SIGN, 0, bytes_of(stranger));
    says(&said, DSDN_ANSWER_REFUSED, "publisher");
    said = ask(m, DSDN_ASK_SIGN, 0, bytes_of(bad));
    says(&said, DSDN_ANSWER_REFUSED, "signature");
    said = ask(m, DSDN_ASK_SIGN, 0, bytes_of(unread));
    says(&said, DSDN_ANSWER_WAITS, "not read the DA layer up to height 109");
    said = ask(m, DSDN_ASK_SIGN, 0, (struct dsdn_view){net.nodes[good].bytes, 200});
    says(&said, DSDN_ANSWER_REFUSED, "");
    said = ask(m, DSDN_ASK_KEEP, 0, bytes_of(good));
    says(&said, DSDN_ANSWER_REFUSED, "");
    size_t len;
    uint8_t *certified_one = net_carrier(&net, good, true, &len);
    certified_one[4 + 6 + 1 + 10] ^= 1; /* in its first signature */
    said = ask(m, DSDN_ASK_KEEP, 0, (struct dsdn_view){certified_one, len});
    free(certified_one);
    says(&said, DSDN_ANSWER_REFUSED, "the signature of member 0");
    member_stop(m);
    m->key = &net.user[0];
    member_start(m);
    said = ask(m, DSDN_ASK_SIGN, 0, bytes_of(good));
    says(&said, DSDN_ANSWER_REFUSED, "not in the current quorum set");
    member_stop(m);
    m->key = &net.member[1];
    member_start(m);
    of_another_network = true;
    said = ask(m, DSDN_ASK_READ, 0, (struct dsdn_view){NULL, 0});
    of_another_network = false;
    says(&said, DSDN_ANSWER_REFUSED, "a different network");
    need(dsdn_witness_answer(m->witness, asker, (const uint8_t *)"GET / HTTP/1.1", 14, now_ms, &answer, &error));
    need(dsdn_answered_decode(answer.bytes, answer.len, &said, &error));
    says(&said, DSDN_ANSWER_REFUSED, "not a frame of the validator protocol");
    assert_int_equal(dsdn_answered_decode(answer.bytes, 63, &said, &error), DSDN_E_MALFORMED);
    /* A member whose signatures do not verify is none of the two that are needed. */
    members[0].lies = members[2].away = true;
    assert_false(certified(good, 200));
    assert_int_equal(dsdn_certify_member(certify, 0)->trouble.code, DSDN_E_SIGNATURE);
    members[2].away = false;
    assert_true(certified(good, 400));
}

static void fill_long(struct net *n)
{
    net_bundle(n, DSDN_BUNDLE_POOL, 5, 1, 16000);
}

static void reading(void **state)
{
    (void)state;
    int tip = first_batch();
    int next = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    assert_true(certified(next, 200));
    uint8_t none[DSDN_CERTIFICATE_MAX];
    size_t len;
    exchange(200, none, &len); /* everybody gets it */
    struct dsdn_answered said = ask(&members[2], DSDN_ASK_READ, 0, (struct dsdn_view){NULL, 0});
    struct dsdn_view items = said.body, certificate, batch;
    assert_int_equal(said.answer, DSDN_ANSWER_BATCHES);
    assert_int_equal(said.next, 2);
    assert_true(dsdn_batches_next(&items, &certificate, &batch));
    assert_int_equal(certificate.len, 0); /* the primary has it */
    assert_int_equal(batch.len, net.nodes[tip].len);
    assert_true(dsdn_batches_next(&items, &certificate, &batch));
    assert_true(certificate.len > 64);
    assert_memory_equal(batch.bytes, net.nodes[next].bytes, DSDN_HEADER_LEN);
    assert_false(dsdn_batches_next(&items, &certificate, &batch));
    items = (struct dsdn_view){said.body.bytes, said.body.len - 1}; /* cut short */
    assert_true(dsdn_batches_next(&items, &certificate, &batch));
    assert_false(dsdn_batches_next(&items, &certificate, &batch));
    /* An answer has a mebibyte, or one batch that is longer. */
    int longer = net_make(&net, &(struct net_batch){.parent = next, .origin = START + 3, .fill = fill_long, .time_ms = now_ms});
    assert_true(net.nodes[longer].len > 1 << 20);
    assert_true(certified(longer, 200));
    exchange(200, none, &len);
    said = ask(&members[2], DSDN_ASK_READ, 2, (struct dsdn_view){NULL, 0});
    items = said.body;
    assert_true(dsdn_batches_next(&items, &certificate, &batch));
    assert_int_equal(batch.len, net.nodes[longer].len);
    said = ask(&members[2], DSDN_ASK_READ, 1, (struct dsdn_view){NULL, 0});
    items = said.body;
    assert_true(dsdn_batches_next(&items, &certificate, &batch) && !items.len);
}

/* The authority signed a batch and may sign no other: it is certified however long the quorum was away. */
static void an_old_batch(void **state)
{
    (void)state;
    int tip = first_batch();
    int old = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    now_ms += 24 * 3600000;
    assert_true(certified(old, 200));
}

/* The authority had read more of the primary than anybody else when that went away. */
static void the_last_blocks(void **state)
{
    (void)state;
    int tip = first_batch();
    int last = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 5, .pool = 1, .time_ms = now_ms + 2 * BLOCK_MS});
    int far = net_make(&net, &(struct net_batch){
                                 .parent = tip, .origin = START + 4 + LAG / 2, .pool = 2, .time_ms = now_ms + 5 * BLOCK_MS});
    struct dsdn_answered said = ask(&members[0], DSDN_ASK_SIGN, 0, bytes_of(last));
    says(&said, DSDN_ANSWER_WAITS, "not read the DA layer up to height 105");
    for (int i = 0; i < MEMBERS; i++) need(dsdn_witness_turn(members[i].witness, now_ms, true, &error));
    said = ask(&members[0], DSDN_ASK_SIGN, 0, bytes_of(far));
    says(&said, DSDN_ANSWER_WAITS, "not read the DA layer up to height 108");
    assert_true(certified(last, 200));
    int next = net_make(&net, &(struct net_batch){.parent = last, .origin = START + 5, .pool = 3, .time_ms = now_ms + 3 * BLOCK_MS});
    assert_true(certified(next, 200));
    net_block(&net, START + 9);
    read_all(START + 9);
    fol_is_at(&authority, next);
}

/* The primary works, and members are asked before they have read a batch's origin.  They decide once they have. */
static void asked_too_early(void **state)
{
    (void)state;
    int tip = first_batch();
    net_block(&net, START + 5);
    now_ms += 2 * BLOCK_MS;
    struct net_batch batch = {.parent = tip, .origin = START + 5, .pool = 1, .time_ms = now_ms};
    int honest = net_make(&net, &batch);
    batch.lie_hash = true;
    int false_origin = net_make(&net, &batch);
    assert_false(certified(honest, 200));
    struct dsdn_answered said = ask(&members[0], DSDN_ASK_SIGN, 0, bytes_of(false_origin));
    says(&said, DSDN_ANSWER_WAITS, "not read the DA layer up to height 105");
    read_all(START + 5);
    assert_int_equal(ask(&members[0], DSDN_ASK_SIGN, 0, bytes_of(false_origin)).answer, DSDN_ANSWER_REFUSED);
    assert_true(certified(honest, 200));
    fol_is_at(&authority, honest);
}

/* A member that says it is far ahead and gives nothing is not asked for it all the time, and keeps nobody from anything. */
static void far_ahead(void **state)
{
    static uint8_t none[DSDN_CERTIFICATE_MAX];
    (void)state;
    int tip = first_batch(), reads = 0;
    size_t len;
    struct dsdn_certify_out out;
    struct dsdn_view read;
    dsdn_certify_have(certify, authority.next, true, 250);
    for (uint64_t end = now_ms + 60000; now_ms < end;) {
        dsdn_certify_read(certify, &read);
        if (!dsdn_certify_next(certify, now_ms, &out)) {
            now_ms += 10;
            continue;
        }
        reads += out.member == 0 && out.head.bytes[5] == DSDN_ASK_READ && dsdn_load64(out.head.bytes + 40) == authority.next;
        ask_member(&members[out.member], out.head, out.body);
        if (out.member == 0) dsdn_store64(answer.bytes + 40, 1000000);
        dsdn_certify_take(certify, out.member, answer.bytes, answer.len, now_ms);
    }
    assert_in_range(reads, 2, 15);
    assert_true(dsdn_certify_member(certify, 0)->vain);
    assert_false(dsdn_certify_member(certify, 1)->vain);
    assert_false(dsdn_certify_done(certify, none, &len));
    int next = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    assert_true(certified(next, 200));
}

/* Who is there: that decides whether batches go to the quorum. */
static void who_is_there(void **state)
{
    struct dsdn_signer_set set;
    uint32_t id;
    static uint8_t none[DSDN_CERTIFICATE_MAX];
    size_t len;
    (void)state;
    first_batch();
    exchange(50, none, &len);
    assert_true(dsdn_follow_signers(authority.f, DSDN_SET_QUORUM, &id, &set));
    assert_int_equal(dsdn_certify_present(certify, &set, now_ms), MEMBERS);
    dsdn_certify_lost(certify, 1, "no connection", now_ms);
    assert_int_equal(dsdn_certify_present(certify, &set, now_ms), MEMBERS - 1);
    assert_int_equal(dsdn_certify_present(certify, &set, now_ms + 90000),
                     0); /* nobody was heard for so long */
}

/* One that begins anew lacks batches that are settled long ago: what another one lacks is told all the same. */
static void who_lacks_what(void **state)
{
    (void)state;
    int tip = first_batch();
    struct dsdn_certify_out out;
    for (int i = 0; i < 3; i++)
        tip = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 2, .pool = 1 + i});
    dsdn_certify_have(certify, 4, true, 250);
    for (int step = 0; step < 20; step++) {
        if (!dsdn_certify_next(certify, now_ms, &out)) break;
        ask_member(&members[out.member], out.head, out.body);
        dsdn_store64(answer.bytes + 40, out.member ? 3 : 0);
        dsdn_certify_take(certify, out.member, answer.bytes, answer.len, now_ms);
    }
    assert_int_equal(dsdn_certify_lacks(certify, 0), 0);
    assert_int_equal(dsdn_certify_lacks(certify, 1), 3);
    assert_int_equal(dsdn_certify_lacks(certify, 4), UINT64_MAX);
}

/* Whoever reads without end is told to wait; signatures go on, and by and by he gets more. */
static void greedy_reader(void **state)
{
    struct member *m = &members[0];
    (void)state;
    member_stop(m);
    m->read_most = 5000;
    member_start(m);
    int tip = first_batch(), times = 0;
    struct dsdn_answered said;
    while ((said = ask(m, DSDN_ASK_READ, 0, (struct dsdn_view){NULL, 0})).answer == DSDN_ANSWER_BATCHES)
        assert_true(times++ < 100);
    says(&said, DSDN_ANSWER_WAITS, "try again");
    assert_true(times > 1);
    int next = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    assert_int_equal(ask(m, DSDN_ASK_SIGN, 0, bytes_of(next)).answer, DSDN_ANSWER_SIGNED);
    assert_int_equal(ask(m, DSDN_ASK_READ, UINT64_MAX, (struct dsdn_view){NULL, 0}).answer, DSDN_ANSWER_BATCHES);
    now_ms += 10;
    assert_int_equal(ask(m, DSDN_ASK_READ, 0, (struct dsdn_view){NULL, 0}).answer, DSDN_ANSWER_BATCHES);
}

static bool gets_the_log(uint64_t from)
{
    asker = from;
    bool gets = ask(&members[0], DSDN_ASK_READ, 0, (struct dsdn_view){NULL, 0}).answer == DSDN_ANSWER_BATCHES;
    asker = 0;
    return gets;
}

/* However often one address asks, another one that reads at its ease gets every answer; and both who read without pause get the same. */
static void greedy_beside_honest(void **state)
{
    struct member *m = &members[0];
    uint32_t both[2] = {0, 0};
    (void)state;
    member_stop(m);
    m->read_most = 1 << 20;
    member_start(m);
    first_batch();
    for (int round = 0; round < 24; round++) {
        for (int i = 0; gets_the_log(1); i++) assert_true(i < 10000);
        if (!gets_the_log(2)) fail_msg("a greedy reader took answer %d from another one", round);
        now_ms++;
    }
    now_ms += 1000;
    for (int round = 0; round < 200; round++, now_ms++)
        for (uint64_t from = 1; from <= 2; from++)
            while (gets_the_log(from)) both[from - 1]++;
    if (both[0] > both[1] + both[1] / 2 || both[1] > both[0] + both[0] / 2) fail_msg("%u answers and %u", both[0], both[1]);
}

/* Signatures are for one set: when another one certifies, the same batch is signed anew. */
static void another_set(void **state)
{
    static uint8_t certificate[DSDN_CERTIFICATE_MAX];
    (void)state;
    int tip = first_batch();
    int next = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    struct dsdn_signer_set set;
    struct dsdn_batch batch;
    uint32_t id;
    size_t len;
    assert_true(dsdn_follow_signers(authority.f, DSDN_SET_QUORUM, &id, &set));
    need(dsdn_batch_decode(net.nodes[next].bytes, net.nodes[next].len, &batch, &error));
    need(dsdn_certify_begin(certify, &batch, id, &set, &error));
    assert_true(exchange(200, certificate, &len));
    need(dsdn_certify_begin(certify, &batch, id, &set, &error)); /* no change */
    assert_true(dsdn_certify_done(certify, certificate, &len));
    need(dsdn_certify_begin(certify, &batch, id + 1, &set, &error));
    assert_false(dsdn_certify_done(certify, certificate, &len));
}

/* A batch from before a change of the set is the old set's to certify: its members sign it when the new one rules. */
static void the_old_set(void **state)
{
    (void)state;
    int old = first_batch();
    int change = net_make(&net, &(struct net_batch){.parent = old, .origin = START + 2, .fill = net_declare_set});
    net_block(&net, START + 4);
    net_post(&net, change, false);
    read_all(START + 4);
    assert_int_equal(dsdn_head(dsdn_engine_state(dsdn_follow_engine(authority.f)))->quorum_set, 1);
    struct dsdn_answered said = ask(&members[2], DSDN_ASK_SIGN, 0, bytes_of(old));
    assert_int_equal(said.answer, DSDN_ANSWER_SIGNED);
    assert_int_equal(said.set, 0);
    int next = net_make(&net, &(struct net_batch){.parent = change, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    said = ask(&members[2], DSDN_ASK_SIGN, 0, bytes_of(next));
    says(&said, DSDN_ANSWER_REFUSED, "not in the current quorum set");
}

static void fill_direct(struct net *n)
{
    net_bundle(n, DSDN_BUNDLE_DIRECT, 4, 1, 1);
}

/* A batch that takes nothing new of the primary is judged without it, where batches before took all that it held. */
static void standing_still(void **state)
{
    (void)state;
    first_batch();
    net_block(&net, START + 4);
    for (int user = 0; user < 2; user++) net_direct(&net, user, 100, 6000);
    int one = net_make(&net, &(struct net_batch){.parent = 0, .origin = START + 4}); /* there is room for one */
    assert_int_equal(net.selection.cnt, 1);
    net_block(&net, START + 5);
    net_post(&net, one, false);
    read_all(START + 5);
    int leaves_out = net_make(&net, &(struct net_batch){.parent = one, .origin = START + 4, .stand_still = true});
    struct dsdn_answered said = ask(&members[0], DSDN_ASK_SIGN, 0, bytes_of(leaves_out));
    assert_int_equal(said.answer, DSDN_ANSWER_REFUSED);
    int rest = net_make(&net, &(struct net_batch){.parent = one, .origin = START + 4});
    said = ask(&members[0], DSDN_ASK_SIGN, 0, bytes_of(rest));
    assert_int_equal(said.answer, DSDN_ANSWER_SIGNED);
    net_block(&net, START + 6);
    net_post(&net, rest, false);
    read_all(START + 6);
    int invents = net_make(&net, &(struct net_batch){.parent = rest, .origin = START + 4, .stand_still = true, .fill = fill_direct});
    said = ask(&members[0], DSDN_ASK_SIGN, 0, bytes_of(invents));
    says(&said, DSDN_ANSWER_REFUSED, "a forced-inclusion transaction that is not on the DA layer");
    int quiet = net_make(&net, &(struct net_batch){.parent = rest, .origin = START + 4, .stand_still = true});
    said = ask(&members[0], DSDN_ASK_SIGN, 0, bytes_of(quiet));
    assert_int_equal(said.answer, DSDN_ANSWER_SIGNED);
}

/* What the authority signed leaves its memory when the log has it on the disk, and not before. */
static void let_go(void **state)
{
    (void)state;
    struct dsdn_outage o = {.posting = 0};
    struct member *m = &members[0];
    int tip = first_batch();
    int next = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    assert_true(certified(next, 200)); /* m keeps the certificate */
    assert_int_equal(ask(m, DSDN_ASK_SIGN, 0, bytes_of(next)).answer, DSDN_ANSWER_SIGNED);
    dsdn_outage_let_go(&o, 0, 1, m->shelf, m->signer);
    assert_false(dsdn_signer_find(m->signer, 1)->certified);
    dsdn_outage_let_go(&o, 0, 2, m->shelf, m->signer);
    assert_true(dsdn_signer_find(m->signer, 1)->certified);
}

/* What was signed is on the disk; an outage may last for days, and memory does not grow by it. */
static void nothing_in_memory(void **state)
{
    (void)state;
    int tip = first_batch();
    int next = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    struct member *m = &members[0];
    for (int i = 0; i < 2; i++) {
        assert_int_equal(ask(m, DSDN_ASK_SIGN, 0, bytes_of(next)).answer, DSDN_ANSWER_SIGNED);
        assert_non_null(dsdn_signer_find(m->signer, 1));
        assert_null(dsdn_signer_find(m->signer, 1)->bytes);
        member_restart(m);
        read_all(START + 3);
    }
}

static void takeover(void **state)
{
    (void)state;
    int tip = first_batch();
    int over = net_takeover(&net, tip);
    struct dsdn_answered said = ask(&members[0], DSDN_ASK_SIGN, 0, bytes_of(over));
    says(&said, DSDN_ANSWER_REFUSED, "batch 0 is not final yet");
    net_block(&net, START + 1 + WINDOW);
    read_all(net.now);
    now_ms += 100000; /* the primary's time counts, not this clock */
    said = ask(&members[0], DSDN_ASK_SIGN, 0, bytes_of(over));
    now_ms -= 100000;
    says(&said, DSDN_ANSWER_REFUSED, "the sequencer has not timed out");
    /* Nobody signed it, so nobody makes a validator look at a long one. */
    struct dsdn_buffer swollen = {NULL, 0, 0};
    static uint8_t more[2000];
    need(dsdn_buffer_add(&swollen, net.nodes[over].bytes, net.nodes[over].len, &error));
    need(dsdn_buffer_add(&swollen, more, sizeof more, &error));
    struct dsdn_header header = net.nodes[over].header;
    header.body_len += sizeof more;
    dsdn_header_encode(&header, swollen.bytes);
    said = ask(&members[0], DSDN_ASK_SIGN, 0, (struct dsdn_view){swollen.bytes, swollen.len});
    says(&said, DSDN_ANSWER_REFUSED, "has an invalid size");
    dsdn_buffer_free(&swollen);
    net_block(&net, START + 3 + 60000 / BLOCK_MS); /* a minute of blocks without a batch */
    now_ms = net.now * BLOCK_MS;
    read_all(net.now);
    struct member *restarted = &members[1]; /* for him the silence begins anew */
    need(dsdn_follow_sync(restarted->fol.f, &error));
    member_restart(restarted);
    need(dsdn_witness_turn(restarted->witness, now_ms, false, &error));
    fol_read(&restarted->fol, net.now);
    need(dsdn_witness_turn(restarted->witness, now_ms, false, &error));
    said = ask(restarted, DSDN_ASK_SIGN, 0, bytes_of(over));
    says(&said, DSDN_ANSWER_REFUSED, "silent for 0 s");
    need(dsdn_witness_turn(members[0].witness, now_ms + 300000, false, &error)); /* nobody speaks on a primary that stands still */
    said = ask(&members[0], DSDN_ASK_SIGN, 0, bytes_of(over));
    says(&said, DSDN_ANSWER_REFUSED, "the sequencer has not timed out");
    need(dsdn_witness_turn(members[0].witness, now_ms, false, &error));
    assert_true(certified(over, 200));
    fol_is_at(&authority, over);
    assert_memory_equal(dsdn_head(dsdn_engine_state(dsdn_follow_engine(authority.f)))->authority, net.next.public_key, 32);
}

/* Silence begins anew with each batch, and what the quorum certified is no silence, though a restart forgot that it was applied. */
static void no_takeover(void **state)
{
    (void)state;
    int tip = first_batch();
    int next = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    assert_true(certified(next, 200));
    uint8_t none[DSDN_CERTIFICATE_MAX];
    size_t len;
    exchange(200, none, &len);
    for (int i = 0; i < 2; i++) {
        net_block(&net, net.now + (i ? WINDOW : 50000 / BLOCK_MS));
        if (!i) net_post(&net, next, true);
        if (i) now_ms = net.now * BLOCK_MS;
        read_all(net.now);
    }
    int over = net_takeover(&net, next);
    struct dsdn_answered said = ask(&members[0], DSDN_ASK_SIGN, 0, bytes_of(over));
    says(&said, DSDN_ANSWER_REFUSED, "the sequencer has not timed out: it has been silent for 36 s");
}

static void certified_is_no_silence(void **state)
{
    (void)state;
    int tip = first_batch();
    int next = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    assert_true(certified(next, 200));
    uint8_t none[DSDN_CERTIFICATE_MAX];
    size_t len;
    exchange(200, none, &len);
    member_restart(&members[0]);
    net_block(&net, START + 3 + 60000 / BLOCK_MS);
    now_ms = net.now * BLOCK_MS;
    for (uint64_t height = START + 1; height <= net.now; height++) { /* the program turns while it reads */
        fol_read(&members[0].fol, height);
        need(dsdn_witness_turn(members[0].witness, now_ms, false, &error));
    }
    int over = net_takeover(&net, tip);
    struct dsdn_answered said = ask(&members[0], DSDN_ASK_SIGN, 0, bytes_of(over));
    says(&said, DSDN_ANSWER_REFUSED, "the sequencer has not timed out");
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, end)
    const struct CMUnitTest tests[] = {CASE(quorum), CASE(one_for_each_sequence), CASE(what_is_refused), CASE(reading),
                                       CASE(an_old_batch), CASE(the_last_blocks), CASE(far_ahead), CASE(who_lacks_what), CASE(greedy_reader),
                                       CASE(nothing_in_memory), CASE(takeover), CASE(no_takeover), CASE(what_is_applied), CASE(what_is_kept),
                                       CASE(certified_is_no_silence), CASE(another_set), CASE(the_old_set), CASE(let_go), CASE(who_is_there),
                                       CASE(without_room), CASE(put_back), CASE(standing_still), CASE(greedy_beside_honest),
                                       CASE(asked_too_early)};
    int rc = cmocka_run_group_tests(tests, NULL, NULL);
    dsdn_buffer_free(&answer);
    return rc;
}
