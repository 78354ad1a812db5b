/* link: --wrap=dsdn_store_sync --wrap=dsdn_store_position --wrap=dsdn_store_read --wrap=dsdn_follow_blob
 * --wrap=dsdn_follow_sync --wrap=dsdn_shelf_put --wrap=dsdn_shelf_settled --wrap=dsdn_signer_vouch
 * --wrap=dsdn_signer_settled --wrap=dsdn_buffer_add --wrap=dsdn_approve --wrap=dsdn_sequencer_certified
 * --wrap=dsdn_store_info --wrap=dsdn_follow_signers */
/* One witness: what it signs on this side of each bound and not on the other, what it does not take on trust
 * when it has to judge without the primary, and that it promises nothing where anything failed. */
#include "tests/support/fail_call.h"
#include "tests/support/witness_util.h"

FAILS(dsdn_store_sync, (struct dsdn_store * a, ERROR), (a, why))
FAILS(dsdn_store_position, (struct dsdn_store * a, uint64_t b, struct dsdn_position *c, ERROR),
      (a, b, c, why))

static struct dsdn_record stored; /* batch 1, as a restart may leave it: in the log, and not applied */

INSTEAD(int, dsdn_store_read,
        (struct dsdn_store * a, uint64_t b, struct dsdn_buffer *c, struct dsdn_record *d, ERROR))
{
    if (stored.len && b == 1) return *d = stored, DSDN_OK;
    int rc = call_fails("dsdn_store_read", why);
    return rc ? rc : __real_dsdn_store_read(a, b, c, d, why);
}

FAILS(dsdn_follow_blob,
      (struct dsdn_follow * a, const struct dsdn_place *b, const uint8_t *c, size_t d, enum dsdn_verdict *e,
       ERROR),
      (a, b, c, d, e, why))
FAILS(dsdn_follow_sync, (struct dsdn_follow * a, ERROR), (a, why))

/* Its message has directories, which a response must leave out. */
INSTEAD(int, dsdn_shelf_put,
        (struct dsdn_shelf * a, uint64_t b, const uint8_t c[32], struct dsdn_view d, ERROR))
{
    int rc = call_fails("dsdn_shelf_put", why);
    return rc ? dsdn_fail(why, rc, "/srv/dsdn/%s was made to fail", failed_name)
              : __real_dsdn_shelf_put(a, b, c, d, why);
}

FAILS(dsdn_shelf_settled, (struct dsdn_shelf * a, uint64_t b, ERROR), (a, b, why))
FAILS(dsdn_signer_settled, (struct dsdn_signer_file * a, uint64_t b, ERROR), (a, b, why))
FAILS(dsdn_signer_vouch,
      (struct dsdn_signer_file * a, const struct dsdn_batch *b, uint32_t c, const struct dsdn_signer_facts *d,
       enum dsdn_signer_answer *e, uint8_t f[64], ERROR),
      (a, b, c, d, e, f, why))
FAILS(dsdn_buffer_add, (struct dsdn_buffer * a, const uint8_t *b, size_t c, ERROR), (a, b, c, why))

static struct dsdn_approver approver; /* what the witness said that it sees */

INSTEAD(enum dsdn_witness_answer, dsdn_approve,
        (const struct dsdn_approver *a, struct dsdn_view bundle, uint8_t signature[64],
         struct dsdn_error *why))
{
    approver = *a;
    return __real_dsdn_approve(a, bundle, signature, why);
}

static bool certified; /* the sequencer has a certified batch behind the head */

INSTEAD(bool, dsdn_sequencer_certified, (const struct dsdn_sequencer *s))
{
    return certified || __real_dsdn_sequencer_certified(s);
}

enum {
    SIGNED = DSDN_ANSWER_SIGNED,
    KEPT = DSDN_ANSWER_KEPT,
    WAITS = DSDN_ANSWER_WAITS,
    REFUSED = DSDN_ANSWER_REFUSED
};
enum { READ = START + 3, TIMEOUT_MS = 60000 };

static struct net net;
static struct member m;
static struct dsdn_buffer answer;
static struct dsdn_answered said;
static uint64_t now_ms;
static int tip;

static void turn(bool away)
{
    fol_read(&m.fol, net.now);
    need(dsdn_witness_turn(m.witness, now_ms, away, &error));
}

static void block(uint64_t height)
{
    net_block(&net, height);
    now_ms = height * BLOCK_MS;
    turn(false);
}

/* The last member of the set has one batch, on origin START + 1. */
static int begin(void **state)
{
    (void)state;
    net_open(&net, true, (struct net_parameter[]){{"authority_timeout_ms", TIMEOUT_MS}, {NULL, 0}});
    m = (struct member){.key = &net.member[MEMBERS - 1]};
    fol_open(&m.fol, &net);
    member_start(&m);
    tip = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START + 1, .pool = 1});
    net_block(&net, START + 2);
    net_post(&net, tip, false);
    block(READ);
    return 0;
}

static int end(void **state)
{
    (void)state;
    member_stop(&m);
    fol_close(&m.fol);
    net_close(&net);
    dsdn_buffer_free(&answer);
    return 0;
}

/* The answer, or an error below 0. */
static int ask(enum dsdn_witness_ask what, uint64_t from, const uint8_t *body, size_t len)
{
    struct dsdn_asked asked = {.ask = what, .from = from};
    uint8_t frame[4096];
    memcpy(asked.genesis, net.genesis.hash, 32);
    dsdn_asked_encode(&asked, frame);
    assert_true(DSDN_WITNESS_ASK_LEN + len <= sizeof frame);
    if (len) memcpy(frame + DSDN_WITNESS_ASK_LEN, body, len);
    error.code = 0;
    int rc = dsdn_witness_answer(m.witness, 1, frame, DSDN_WITNESS_ASK_LEN + len, now_ms, &answer, &error);
    assert_int_equal(error.code, rc);
    if (rc) return -abs(rc);
    fol_listen(&m.fol);
    need(dsdn_answered_decode(answer.bytes, answer.len, &said, &error));
    return (int)said.answer;
}

static int sign(int node)
{
    return ask(DSDN_ASK_SIGN, 0, net.nodes[node].bytes, net.nodes[node].len);
}

static int keep(int node)
{
    uint8_t blob[4096];
    size_t len;
    uint8_t *bytes = net_carrier(&net, node, true, &len);
    memcpy(blob, bytes, len);
    free(bytes);
    return ask(DSDN_ASK_KEEP, 0, blob, len);
}

#define child(of, ...) net_make(&net, &(struct net_batch){.parent = (of), __VA_ARGS__})

/* The node with another header, which the authority signs. */
static int sign_with(int node, const struct dsdn_header *header)
{
    uint8_t bytes[2048], digest[32];
    memcpy(bytes, net.nodes[node].bytes, net.nodes[node].len);
    dsdn_header_encode(header, bytes);
    dsdn_batch_message(bytes, digest);
    dsdn_sign(&net.authority, digest, bytes + DSDN_HEADER_LEN);
    return ask(DSDN_ASK_SIGN, 0, bytes, net.nodes[node].len);
}

/* The header is known to be good, and what comes with it is not the batch. */
static void forged_copy(void **state)
{
    const struct net_node *node = &net.nodes[tip];
    const size_t places[] = {DSDN_HEADER_LEN, node->len - 1};
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        node->bytes[places[i]] ^= 1;
        assert_int_equal(sign(tip), REFUSED);
        node->bytes[places[i]] ^= 1;
    }
    assert_int_equal(sign(tip), SIGNED);
}

static struct dsdn_witness_stats stats_of(void)
{
    struct dsdn_witness_stats stats;
    dsdn_witness_stats(m.witness, &stats);
    return stats;
}

static void another_key(const struct dsdn_sign_key *key)
{
    member_stop(&m);
    m.key = key;
    member_start(&m);
}

/* ---- signing ---- */

static void places(void **state)
{
    (void)state;
    int rival = child(GENESIS, .origin = START + 1, .pool = 2), next = child(tip, .origin = READ, .pool = 1);
    assert_int_equal(sign(rival), REFUSED);
    assert_int_equal(stats_of().refusal.code, DSDN_E_CHAIN);
    assert_int_equal(sign(child(rival, .origin = READ)), WAITS);
    struct dsdn_header header = net.nodes[next].header;
    header.sequence++;
    assert_int_equal(sign_with(next, &header), WAITS);
    now_ms = header.time_ms - 120001;
    assert_int_equal(sign(next), REFUSED);
    now_ms++;
    assert_int_equal(sign(next), SIGNED);
    assert_true(said.next == 1 && said.height == READ && said.set == 0);
    another_key(&net.store);
    assert_int_equal(sign(next), SIGNED);
    assert_int_equal(said.set, DSDN_EMERGENCY_SET);
}

/* The sequencer holds few rivals, and would refuse the next one for that alone. */
static void anew(bool away)
{
    member_restart(&m);
    turn(away);
}

/* Without the primary, and where it is not needed, a batch has to be valid as far as the state can tell. */
static void alone(void **state)
{
    (void)state;
    for (int away = 0; away < 2; away++) {
        uint64_t origin = away ? READ + LAG / 2 : START + 1;
        now_ms = origin * BLOCK_MS;
        anew(away);
        int good = child(tip, .origin = origin, .pool = 1);
        struct net_node *node = &net.nodes[good];
        assert_int_not_equal(sign(child(tip, .origin = origin, .pool = 2, .bad_bundle = true)), SIGNED);
        assert_int_equal(sign(child(tip, .origin = origin, .by = &net.next)), REFUSED);
        struct dsdn_header header = node->header;
        header.time_ms = net.nodes[tip].header.time_ms - 1;
        assert_int_not_equal(sign_with(good, &header), SIGNED);
        anew(away);
        for (int part = 0; part < 2; part++) {
            uint8_t *at = part ? node->bytes + node->len - 1 : node->bytes + DSDN_HEADER_LEN;
            *at ^= 1;
            assert_int_equal(sign(good), REFUSED);
            assert_int_equal(stats_of().refusal.code, part ? DSDN_E_BODY_HASH : DSDN_E_SIGNATURE);
            *at ^= 1;
        }
        assert_null(dsdn_signer_find(m.signer, 1));
        if (!away) continue;
        assert_int_equal(sign(child(tip, .origin = origin + 1)), WAITS);
        turn(false);
        assert_int_equal(sign(good), WAITS);
        turn(true);
        assert_int_equal(sign(good), SIGNED);
    }
}

/* A batch that leaves the cursor alone under a newer origin may leave out a direct bundle. */
static void standing_still(void **state)
{
    (void)state;
    net_block(&net, READ + 1);
    net_direct(&net, 0, 100, 1);
    block(READ + 2);
    assert_int_equal(sign(child(tip, .origin = READ + 2, .stand_still = true)), REFUSED);
    int still = child(tip, .origin = START + 1);
    for (int way = 0; way < 2; way++) {
        struct dsdn_header header = net.nodes[still].header;
        header.cursor.height -= way == 0;
        header.cursor.blob_index -= way == 1;
        assert_int_equal(sign_with(still, &header), REFUSED);
    }
    assert_int_equal(sign(still), SIGNED);
}

static int takeover(void)
{
    return sign(net_takeover(&net, tip));
}

static void silence(void **state)
{
    (void)state;
    block(READ + TIMEOUT_MS / BLOCK_MS - 1);
    assert_int_equal(takeover(), REFUSED);
    block(net.now + 1);
    now_ms += 300000; /* the primary has stopped */
    turn(false);
    assert_int_equal(takeover(), REFUSED);
    now_ms--;
    turn(false);
    certified = true;
    assert_int_equal(takeover(), REFUSED);
    certified = false;
    struct net_node *over = &net.nodes[net.node_cnt - 1];
    uint8_t *successor = memmem(over->bytes, over->len, net.next.public_key, 32);
    *successor ^= 1; /* another successor than its header stands for */
    assert_int_equal(takeover(), REFUSED);
    assert_int_equal(stats_of().refusal.code, DSDN_E_BODY_HASH);
    *successor ^= 1;
    assert_int_equal(takeover(), SIGNED);
    /* The log has the certificate of a takeover for ever, and readers get it from there. */
    struct dsdn_view certificate, batch;
    assert_int_equal(keep(net.node_cnt - 1), KEPT);
    need(dsdn_shelf_settled(m.shelf, 2, &error));
    assert_int_equal(ask(DSDN_ASK_READ, 1, NULL, 0), DSDN_ANSWER_BATCHES);
    assert_true(dsdn_batches_next(&said.body, &certificate, &batch) && certificate.len);
}

static void refused_for(int node, const char *why)
{
    assert_int_equal(sign(node), REFUSED);
    assert_non_null(strstr(stats_of().refusal.message, why));
}

/* Anybody can ask.  He gets neither the log, nor the one signature that there is for a batch which no other member signs. */
static void heirs(void **state)
{
    (void)state;
    block(READ + TIMEOUT_MS / BLOCK_MS);
    m.no_heir = true;
    refused_for(net_takeover(&net, tip), "not agreed to a new sequencer");
    m.no_heir = false;
    m.other_heir = true;
    refused_for(net_takeover(&net, tip), "agreed to a different failover");
    m.other_heir = false;
    refused_for(child(tip, .origin = net.now, .takeover = net.next.public_key, .time_ms = now_ms), "agreed to a different failover");
    assert_int_equal(takeover(), SIGNED);
    assert_int_equal(takeover(), SIGNED);
}

/* Hours between two blocks are no silence of the authority: it could not speak. */
static void a_halt_is_no_silence(void **state)
{
    (void)state;
    struct dsdn_da_height late = {.height = net.now + 1, .time_ms = net.now * BLOCK_MS + 3600000};
    need(dsdn_follow_height(m.fol.f, &late, &error));
    now_ms = late.time_ms;
    turn(false);
    for (uint64_t quiet_ms = 30000; quiet_ms < TIMEOUT_MS; quiet_ms += BLOCK_MS) {
        assert_int_equal(takeover(), REFUSED);
        late.height++;
        now_ms = late.time_ms += BLOCK_MS;
        need(dsdn_follow_height(m.fol.f, &late, &error));
        turn(false);
    }
    assert_int_equal(takeover(), SIGNED);
}

static uint64_t reads_until_it_waits(void)
{
    uint64_t cnt = 0;
    while (ask(DSDN_ASK_READ, 0, NULL, 0) == DSDN_ANSWER_BATCHES) assert_true(++cnt < 1000);
    return cnt;
}

/* One reader alone gets half of what all may have at once, and then 16 KiB a millisecond. */
static void reading(void **state)
{
    size_t len = DSDN_WITNESS_ANSWER_LEN + 8 + net.nodes[tip].len;
    (void)state;
    m.read_most = 2 * 99 * len;
    another_key(m.key);
    assert_int_equal(reads_until_it_waits(), 100);
    assert_int_equal(ask(DSDN_ASK_READ, 1, NULL, 0),
                     DSDN_ANSWER_BATCHES); /* that costs nothing to speak of */
    now_ms -= 10;
    assert_int_equal(reads_until_it_waits(), 0);
    now_ms += 2;
    assert_int_equal(reads_until_it_waits(), (2 * 16384 - DSDN_WITNESS_ANSWER_LEN) / len);
}

/* ---- keeping and forgetting ---- */

static void keeping(void **state)
{
    struct dsdn_follow_status log;
    (void)state;
    int next = child(tip, .origin = READ, .pool = 1), behind = child(next, .origin = READ, .pool = 1);
    assert_int_equal(keep(behind), WAITS);
    assert_false(dsdn_shelf_any(m.shelf, 2));
    for (int again = 0; again < 2; again++) assert_int_equal(keep(next), KEPT);
    uint8_t certificate[1024];
    struct dsdn_view kept = dsdn_shelf_find(m.shelf, 1, net.nodes[next].hash);
    assert_int_equal(kept.len, net_certificate(&net, next, 0, 5, certificate));
    assert_memory_equal(kept.bytes, certificate, kept.len);
    ask(DSDN_ASK_APPROVE, 0, certificate, 10);
    dsdn_follow_status(m.fol.f, &log);
    assert_true(approver.read == READ && approver.next == log.next && approver.included == 1 && log.next > 1);
    assert_true(stats_of().kept == 2 && stats_of().waited == 1);
    block(READ + WINDOW);
    assert_true(dsdn_signer_floor(m.signer) == 1 && dsdn_shelf_any(m.shelf, 1));
    net_block(&net, net.now + 1);
    net_post(&net, next, true);
    block(net.now + WINDOW + 1);
    assert_true(dsdn_signer_floor(m.signer) == 2 && !dsdn_shelf_any(m.shelf, 1));
    for (unsigned at = 1; at <= 2; at++) {
        fail_call(at, DSDN_E_IO);
        assert_int_equal(dsdn_witness_turn(m.witness, now_ms, false, NULL), DSDN_E_IO);
    }
}

/* What lies far ahead is for later; a log that is ahead of what was read says how far the primary came. */
static void ahead(void **state)
{
    uint8_t digest[32];
    (void)state;
    int far = child(tip, .origin = READ, .pool = 1);
    struct net_node *node = &net.nodes[far];
    node->header.sequence += 10000000;
    dsdn_header_encode(&node->header, node->bytes);
    dsdn_batch_message(node->bytes, digest);
    dsdn_sign(&net.authority, digest, node->bytes + DSDN_HEADER_LEN);
    dsdn_batch_hash(node->bytes, node->hash);
    assert_int_equal(keep(far), WAITS);
    assert_int_equal(keep(child(tip, .origin = READ + 2, .pool = 2)), KEPT);
    ask(DSDN_ASK_APPROVE, 0, digest, sizeof digest);
    assert_int_equal(approver.read, READ + 2);
}

static void saw(int node, uint32_t set, unsigned who, uint8_t spoil)
{
    uint8_t blob[4096] = "DSDC";
    size_t len = 4 + net_certificate(&net, node, set, who, blob + 4);
    blob[len - 1] ^= spoil;
    memcpy(blob + len, net.nodes[node].bytes, net.nodes[node].len);
    dsdn_witness_saw(m.witness, blob, len + net.nodes[node].len);
}

/* A good signature of its key that its file does not know stops it, and nothing else does. */
static void its_past(void **state)
{
    (void)state;
    int next = child(tip, .origin = READ, .pool = 1), other = child(tip, .origin = READ, .pool = 2);
    saw(next, 0, 3, 0);
    saw(next, 0, 7, 1);
    saw(next, DSDN_EMERGENCY_SET, 1, 0);
    assert_int_equal(sign(next), SIGNED);
    saw(next, 0, 7, 0);
    assert_true(!stats_of().from && !stats_of().past.code);
    dsdn_witness_current(m.witness);
    assert_int_equal(stats_of().from, 0);
    for (unsigned who = 5; who <= 7; who++) {
        another_key(m.key);
        saw(other, 0, who, 0);
        assert_true(stats_of().from == UINT64_MAX && stats_of().past.code == DSDN_E_INCOMPLETE);
    }
    assert_int_equal(sign(next), SIGNED); /* that one it knows */
    block(READ + TIMEOUT_MS / BLOCK_MS);
    assert_int_equal(dsdn_signer_floor(m.signer), 1);
    block(net.now + TIMEOUT_MS / BLOCK_MS);
    assert_int_equal(takeover(), REFUSED);
    dsdn_witness_current(m.witness);
    saw(other, 0, 7, 0); /* nothing new */
    assert_true(stats_of().from == 2 && stats_of().past.code);
    assert_int_equal(takeover(), SIGNED);
    another_key(m.key);
    saw(next, 0, 7, 0); /* the takeover has its place in the file */
    saw(tip, 0, 7, 0);  /* settled, and forgotten */
    assert_int_equal(stats_of().from, 0);
}

static void the_past_of_others(void **state)
{
    uint8_t certificate[1024];
    (void)state;
    size_t len = net_certificate(&net, tip, DSDN_EMERGENCY_SET, 1, certificate);
    another_key(&net.store);
    dsdn_witness_applied(m.witness, 0, net.nodes[tip].hash);
    assert_int_equal(stats_of().from, 0);
    need(dsdn_shelf_put(m.shelf, 0, net.nodes[tip].hash, (struct dsdn_view){certificate, len}, &error));
    dsdn_witness_applied(m.witness, 0, net.nodes[tip].hash);
    assert_int_equal(stats_of().from, UINT64_MAX);
}

/* ---- failures ---- */

/* Whatever call fails, there is no answer; without room on the disk there is one that promises nothing. */
static void every_failure(void **state)
{
    for (int way = 0; way < 8; way++)
        for (unsigned at = 1, failed = 1; failed; at++) {
            int code = way % 2 ? DSDN_E_NO_SPACE : DSDN_E_IO, good = way < 4 ? SIGNED : KEPT, got;
            begin(state);
            int next = child(tip, .origin = READ, .pool = 1);
            if (way >= 6) assert_int_equal(keep(next), KEPT), good = DSDN_ANSWER_BATCHES;
            fail_call(at, code);
            got = way < 4   ? sign(way < 2 ? tip : next)
                  : way < 6 ? keep(next)
                            : ask(DSDN_ASK_READ, 0, NULL, 0);
            failed = call_failed();
            bool reads_on = way == 7 && strcmp(failed_name, "dsdn_store_sync") == 0;
            if (!failed || reads_on ? got != good : got != -abs(code) && !(way % 2 && got == WAITS))
                fail_msg("way %d, call %u (%s): %d", way, at, failed_name, got);
            if (got == WAITS) {
                assert_true(stats_of().full &&
                            said.body.len == strlen(failed_name) + strlen(" was made to fail"));
                net_block(&net, READ + 1);
                net_post(&net, child(m.fol.chain[m.fol.next - 1], .origin = READ, .pool = 2), true);
                turn(false);
                assert_false(stats_of().full); /* the log goes on */
            }
            end(state);
        }
}

static void a_stored_answer_ends_the_report_of_a_full_disk(void **state)
{
    (void)state;
    for (int keeps = 0; keeps < 2; keeps++) {
        fail_call(2, DSDN_E_NO_SPACE);
        assert_int_equal(sign(tip), WAITS);
        turn(false);
        assert_int_equal(ask(DSDN_ASK_READ, 0, NULL, 0), DSDN_ANSWER_BATCHES);
        assert_true(stats_of().full);
        assert_int_equal(keeps ? keep(tip) : sign(tip), keeps ? KEPT : SIGNED);
        assert_false(stats_of().full);
    }
    assert_true(stats_of().signed_cnt == 1 && stats_of().read == 2 && !stats_of().refused &&
                !stats_of().refusal.code);
}

static void a_takeover_waits_again_after_a_new_batch(void **state)
{
    (void)state;
    block(READ + TIMEOUT_MS / BLOCK_MS);
    tip = child(tip, .origin = net.now, .pool = 1);
    net_block(&net, net.now + 1);
    net_post(&net, tip, false);
    block(net.now + 1);
    refused_for(net_takeover(&net, tip), "batch 1 is not final yet");
    block(net.now + TIMEOUT_MS / BLOCK_MS - 1);
    assert_int_equal(takeover(), REFUSED);
    block(net.now + 1);
    assert_int_equal(takeover(), SIGNED);
}

static void only_a_certified_successor_in_the_log_prevents_a_takeover(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++, end(state), begin(state)) {
        block(READ + TIMEOUT_MS / BLOCK_MS);
        const int parent = i == 1 ? child(GENESIS, .origin = START + 1, .pool = 2) : tip;
        const int next = child(parent, .origin = READ);
        stored = (struct dsdn_record){.batch = net.nodes[next].bytes,
                                      .len = (uint32_t)net.nodes[next].len,
                                      .certificate = {net.genesis.hash, i == 2 ? 0 : 32}};
        int got = takeover();
        stored.len = 0;
        assert_int_equal(got, i ? SIGNED : REFUSED);
    }
}

static void an_applied_takeover_is_signed_again_without_an_agreement(void **state)
{
    (void)state;
    block(READ + TIMEOUT_MS / BLOCK_MS);
    const int over = net_takeover(&net, tip);
    assert_true(sign(over) == SIGNED && keep(over) == KEPT);
    m.no_heir = true;
    assert_int_equal(sign(over), SIGNED);
}

static bool trimmed, no_quorum;

INSTEAD(void, dsdn_store_info, (const struct dsdn_store *store, struct dsdn_store_info *info))
{
    __real_dsdn_store_info(store, info);
    info->first_sequence += trimmed;
}

INSTEAD(bool, dsdn_follow_signers,
        (struct dsdn_follow * f, enum dsdn_signer_set_kind kind, uint32_t *id, struct dsdn_signer_set *set))
{
    return __real_dsdn_follow_signers(f, kind, id, set) && !no_quorum;
}

static void a_trimmed_batch_is_neither_served_nor_signed(void **state)
{
    (void)state;
    trimmed = true;
    assert_true(ask(DSDN_ASK_READ, 0, NULL, 0) == DSDN_ANSWER_BATCHES && !said.body.len);
    assert_int_equal(sign(tip), REFUSED);
    trimmed = false;
}

static void an_approval_needs_a_quorum_set(void **state)
{
    (void)state;
    no_quorum = true;
    assert_int_equal(ask(DSDN_ASK_APPROVE, 0, net.genesis.hash, 32), REFUSED);
    no_quorum = false;
    assert_non_null(strstr(stats_of().refusal.message, "no quorum set"));
}

static void one_answer_may_exceed_the_read_budget(void **state)
{
    (void)state;
    m.read_most = 1;
    another_key(m.key);
    assert_int_equal(reads_until_it_waits(), 1);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, end)
    const struct CMUnitTest tests[] = {CASE(places),
                                       CASE(forged_copy),
                                       CASE(alone),
                                       CASE(standing_still),
                                       CASE(silence),
                                       CASE(heirs),
                                       CASE(a_halt_is_no_silence),
                                       CASE(reading),
                                       CASE(keeping),
                                       CASE(ahead),
                                       CASE(its_past),
                                       CASE(the_past_of_others),
                                       cmocka_unit_test(every_failure),
                                       CASE(a_stored_answer_ends_the_report_of_a_full_disk),
                                       CASE(a_takeover_waits_again_after_a_new_batch),
                                       CASE(only_a_certified_successor_in_the_log_prevents_a_takeover),
                                       CASE(an_applied_takeover_is_signed_again_without_an_agreement),
                                       CASE(a_trimmed_batch_is_neither_served_nor_signed),
                                       CASE(an_approval_needs_a_quorum_set),
                                       CASE(one_answer_may_exceed_the_read_budget)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
