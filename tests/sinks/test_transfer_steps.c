/* The transfer client and the server, one message at a time: how long they wait, what they believe, and how pieces are decoded. */
#include "tests/support/transfer_rig.h"

#include "sinks/transfer/exchange.h"
#include "sinks/transfer/kept_sessions.h"

/* ---- patience ---- */

/* A failed try is followed by a pause of 200 ms, the next by 400. */
static void a_silent_node_gets_three_tries_or_one_if_there_are_others(void **state)
{
    static const struct {
        enum dsdn_frame_kind kind;
        bool others;
        uint64_t ms;
        const char *reason;
    } cases[] = {
        {DSDN_ASK_HELLO, false, 3000 + 6000 + 12000 + 600, "no response to HELLO within 12000 ms"},
        {DSDN_ASK_PROVE, false, 3000 + 6000 + 12000 + 600, "no response to PROVE within 12000 ms"},
        {DSDN_ASK_OFFER, false, 3 * 30000 + 600, "no response to OFFER within 30000 ms"},
        {DSDN_ASK_PUT, false, 3 * 30000 + 600, "no response to leaf 0 within 30000 ms"},
        {DSDN_ASK_COMMIT, false, 3 * 60000 + 600, "no response to COMMIT within 60000 ms"},
        {DSDN_ASK_HELLO, true, 3000, "no response to HELLO"},
        {DSDN_ASK_PUT, true, 10000, "no response to leaf 0"},
        {DSDN_ASK_COMMIT, true, 20000, "no response to COMMIT"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(100);
        w.nodes[0].deaf = 1u << cases[i].kind;
        push(cases[i].others);
        assert_int_equal(finish(), cases[i].ms);
        expect_failure(DSDN_E_AGAIN, cases[i].reason);
        assert_int_equal(w.out.cancels, cases[i].others ? 1 : 3);
        assert_int_equal(w.nodes[0].asked[DSDN_ASK_HELLO], w.out.cancels); /* each try has a new session */
    }
}

static void only_a_refusal_that_may_pass_is_tried_again(void **state)
{
    static const struct {
        enum dsdn_frame_kind kind;
        uint32_t status, tries;
        int code;
    } cases[] = {
        {DSDN_ASK_HELLO, DSDN_STATUS_OTHER_NETWORK, 1, DSDN_E_WRONG_GENESIS},
        {DSDN_ASK_HELLO, DSDN_STATUS_OTHER_NODE, 1, DSDN_E_AUTHORITY},
        {DSDN_ASK_HELLO, DSDN_STATUS_BAD_VERSION, 1, DSDN_E_UPGRADE_REQUIRED},
        {DSDN_ASK_PROVE, DSDN_STATUS_FORGED, 3, DSDN_E_SIGNATURE},
        {DSDN_ASK_OFFER, DSDN_STATUS_LATE, 3, DSDN_E_AGAIN},
        {DSDN_ASK_OFFER, DSDN_STATUS_REPLAYED, 3, DSDN_E_EXISTS},
        {DSDN_ASK_OFFER, DSDN_STATUS_NO_SPACE, 1, DSDN_E_NO_SPACE},
        {DSDN_ASK_OFFER, 99, 1, DSDN_E_IO},
        {DSDN_ASK_PUT, DSDN_STATUS_WRONG_LEAF, 1, DSDN_E_CHECKSUM},
        {DSDN_ASK_COMMIT, DSDN_STATUS_WRONG_CONTENT, 1, DSDN_E_MALFORMED},
        {DSDN_ASK_PUT, DSDN_STATUS_ABSENT, 8, DSDN_E_INCOMPLETE},
        {DSDN_ASK_COMMIT, DSDN_STATUS_ABSENT, 8, DSDN_E_INCOMPLETE},
        {DSDN_ASK_COMMIT, DSDN_STATUS_INCOMPLETE, 8, DSDN_E_INCOMPLETE},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(100);
        w.nodes[0].status[cases[i].kind] = cases[i].status;
        push(false);
        expect_failure(cases[i].code, cases[i].tries == 8 ? "keeps losing" : dsdn_status_text(cases[i].status));
        assert_int_equal(w.nodes[0].asked[cases[i].kind], cases[i].tries);
    }
}

static void a_busy_node_is_asked_when_it_says_for_a_minute(void **state)
{
    static const struct {
        uint32_t wait_ms, asked;
    } cases[] = {{2000, 31}, {5000, 13}, {UINT32_MAX, 13}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(100);
        w.nodes[0].status[DSDN_ASK_GET] = DSDN_STATUS_BUSY;
        w.nodes[0].wait_ms = cases[i].wait_ms;
        fetch_from(1);
        assert_int_equal(finish(), 60000);
        expect_failure(DSDN_E_AGAIN, "busy for 60000 ms");
        assert_int_equal(w.nodes[0].asked[DSDN_ASK_GET], cases[i].asked);
    }
}

static void a_busy_handshake_is_repeated_unless_other_nodes_will_do(void **state)
{
    static const enum dsdn_frame_kind kinds[] = {DSDN_ASK_HELLO, DSDN_ASK_PROVE};
    (void)state;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        for (int others = 0; others < 2; others++) {
            begin(100);
            w.nodes[0].status[kinds[i]] = DSDN_STATUS_BUSY;
            push(others);
            assert_int_equal(finish(), others ? 0 : 60000);
            expect_failure(DSDN_E_AGAIN, "busy");
            assert_int_equal(w.nodes[0].asked[kinds[i]], others ? 1 : 121);
        }
}

/* Each client stands for one command in a shell loop. */
static void the_seventeenth_client_of_a_key_waits_for_a_session(void **state)
{
    (void)state;
    begin(100);
    for (uint8_t i = 1; i <= 17; i++) {
        dsdn_client_free(w.client);
        w.client = dsdn_client_new(
            &(struct dsdn_client_options){.genesis = genesis, .key = &w.key, .seed = (const uint8_t[32]){i}});
        memset(&w.out, 0, sizeof w.out);
        fetch_from(1);
        assert_int_equal(finish(), i < 17 ? 0 : DSDN_SESSION_PROVE_MS + 500);
        expect_bytes(0, 100);
    }
}

static void hand_sessions_on(uint8_t seed)
{
    struct kept_sessions *kept = NULL;
    kept_sessions_take(&kept, w.client);
    dsdn_client_free(w.client);
    w.client = dsdn_client_new(
        &(struct dsdn_client_options){.genesis = genesis, .key = &w.key, .seed = (const uint8_t[32]){seed}});
    memset(&w.out, 0, sizeof w.out);
    kept_sessions_give(&kept, w.client, w.now_ms);
}

/* Each client stands for one call of an SDK. */
static void clients_that_hand_on_their_sessions_greet_once_a_minute(void **)
{
    begin(100);
    for (uint8_t i = 1; i <= 40; i++) {
        if (i == 40) w.now_ms += 61000;
        hand_sessions_on(i);
        fetch_from(1);
        assert_int_equal(finish(), 0);
        expect_bytes(0, 100);
        assert_int_equal(w.nodes[0].asked[DSDN_ASK_HELLO], i < 40 ? 1 : 2);
    }
}

static void a_good_answer_gives_a_busy_node_another_minute(void **state)
{
    struct node *n = w.nodes;
    (void)state;
    begin(100);
    n->status[DSDN_ASK_OFFER] = n->status[DSDN_ASK_PUT] = DSDN_STATUS_BUSY;
    n->wait_ms = 5000;
    push(false);
    after(0);
    n->status[DSDN_ASK_OFFER] = DSDN_STATUS_OK;
    assert_int_equal(finish(), 5000 + 60000);
}

static void busy_halves_the_window_once_for_what_was_under_way(void **state)
{
    (void)state;
    begin(SIZE_MOST);
    w.nodes[0].status[DSDN_ASK_GET] = DSDN_STATUS_BUSY;
    fetch_from(1);
    after(0);
    assert_int_equal(w.nodes[0].asked[DSDN_ASK_GET], 4);
    after(1);
    assert_int_equal(w.nodes[0].asked[DSDN_ASK_GET], 4 + 2);
    after(1);
    after(1);
    assert_int_equal(w.nodes[0].asked[DSDN_ASK_GET], 4 + 2 + 1 + 1);
}

static void requests_that_are_lost_together_count_as_one_failure(void **state)
{
    (void)state;
    begin(4 * LEAF);
    fetch_from(1);
    take_outputs();
    for (int i = 0; i < 3; i++) deliver_one(); /* the greeting and the hashes */
    for (int round = 1; round <= 3; round++, take_outputs()) {
        assert_int_equal(w.queued, 4);
        while (w.queued) {
            const struct message m = dequeue();
            dsdn_client_lost(w.client, m.tag, "connection reset", w.now_ms);
            free(m.bytes);
        }
        w.now_ms += 1000;
    }
    assert_true(w.out.done);
    expect_failure(DSDN_E_IO, "connection reset");
}

static void a_slow_leaf_or_greeting_is_asked_of_the_next_holder_after_300_ms(void **state)
{
    (void)state;
    for (int greets = 0; greets < 2; greets++) {
        begin(100);
        if (greets) w.nodes[0].deaf = 1u << DSDN_ASK_GET;
        else w.nodes[0].deaf = w.nodes[1].deaf = 1u << DSDN_ASK_HELLO; /* two are greeted at once */
        fetch_from(3);
        assert_int_equal(finish(), 300);
        expect_bytes(0, 100);
        assert_int_equal(w.out.cancels, greets);
    }
}

static void it_says_what_a_transfer_waits_for(void **state)
{
    struct dsdn_transfer_status status;
    char said[100], expected[100], node[9];
    (void)state;
    begin(2 * LEAF);
    w.nodes[0].deaf = 1u << DSDN_ASK_GET;
    fetch_from(1);
    after(0);
    dsdn_client_say(w.client, w.id, w.now_ms + 230, said, sizeof said);
    dsdn_hex_encode(w.nodes[0].key.public_key, 4, node);
    snprintf(expected, sizeof expected, "leaf 0 from node %s, for 230 ms, at most 30000 ms", node);
    assert_string_equal(said, expected);
    assert_true(dsdn_client_status(w.client, w.id, &status));
    assert_true(status.leaves == 2 && status.there == 0 && status.under_way == 2);
    dsdn_client_stop(w.client, w.id);
    dsdn_client_say(w.client, w.id, w.now_ms, said, sizeof said);
    assert_string_equal(said, "nothing");
    after(0);
    assert_true(w.out.cancels == 2 && !w.out.done);
}

/* ---- what it believes ---- */

static void flip(const uint8_t *byte)
{
    *(uint8_t *)byte ^= 1;
}

static void forge_the_receipt(struct dsdn_reply *reply)
{
    if (reply->kind == DSDN_ASK_COMMIT) flip(reply->signature);
}

static void reserve_another_size(struct dsdn_reply *reply)
{
    reply->have.size++;
}

static void answer_an_earlier_request(struct dsdn_reply *reply)
{
    reply->sequence -= reply->kind == DSDN_ASK_OFFER;
}

static void answer_another_kind(struct dsdn_reply *reply)
{
    if (reply->kind == DSDN_ASK_COMMIT) reply->kind = DSDN_ASK_PUT;
}

static void answer_in_another_session(struct dsdn_reply *reply)
{
    reply->session[15] ^= reply->kind == DSDN_ASK_OFFER;
}

static void a_push_needs_the_right_answers_and_receipt(void **state)
{
    static const struct {
        void (*edit)(struct dsdn_reply *reply);
        int code;
        const char *reason;
    } cases[] = {
        {forge_the_receipt, DSDN_E_SIGNATURE, "receipt has an invalid signature"},
        {reserve_another_size, DSDN_E_MALFORMED, "accepted the offer"},
        {answer_an_earlier_request, DSDN_E_MALFORMED, "a different request"},
        {answer_another_kind, DSDN_E_MALFORMED, "a different request"},
        {answer_in_another_session, DSDN_E_SIGNATURE, "the MAC of its response is wrong"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(100);
        w.nodes[0].edit = cases[i].edit;
        push(false);
        expect_failure(cases[i].code, cases[i].reason);
    }
}

static void damage_the_leaf(struct dsdn_reply *reply)
{
    if (reply->kind == DSDN_ASK_GET) flip(reply->bytes.bytes);
}

static void name_a_wrong_leaf(struct dsdn_reply *reply)
{
    if (reply->kind != DSDN_ASK_GET) return;
    flip(reply->bytes.bytes);
    flip(reply->served);
}

static void sign_a_wrong_leaf(struct dsdn_reply *reply)
{
    uint8_t digest[32];
    if (reply->kind != DSDN_ASK_GET) return;
    name_a_wrong_leaf(reply);
    dsdn_served_digest(genesis, w.stripe.piece[0].chunk, w.nodes[0].last.leaf, reply->served, digest);
    dsdn_sign(&w.nodes[0].key, digest, (uint8_t *)reply->signature);
}

static void only_a_signed_wrong_leaf_of_a_declared_tree_is_evidence(void **state)
{
    static const struct {
        void (*edit)(struct dsdn_reply *reply);
        bool has_root;
        uint32_t evidence;
    } cases[] = {{sign_a_wrong_leaf, true, 1}, {sign_a_wrong_leaf, false, 0}, {name_a_wrong_leaf, true, 0}, {damage_the_leaf, true, 0}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(LEAF + 1);
        w.nodes[0].edit = cases[i].edit;
        if (!cases[i].has_root) memset(w.stripe.piece[0].leaf_root, 0, 32);
        fetch_from(1);
        expect_failure(DSDN_E_PROOF, "leaf 0 does not match its hash");
        assert_int_equal(w.out.evidence, cases[i].evidence);
        assert_int_equal(w.out.bytes, 0);
    }
}

static void damage_the_block(struct dsdn_reply *reply)
{
    if (reply->kind == DSDN_ASK_CHALLENGE) flip(reply->bytes.bytes);
}

static void damage_the_path(struct dsdn_reply *reply)
{
    if (reply->kind == DSDN_ASK_CHALLENGE) flip(reply->path.items + 32);
}

static void name_another_block(struct dsdn_reply *reply)
{
    reply->block ^= 1;
}

static void a_challenge_needs_block_number_and_path(void **state)
{
    static void (*const edits[])(struct dsdn_reply *) = {damage_the_block, damage_the_path, name_another_block};
    (void)state;
    for (size_t i = 0; i < sizeof edits / sizeof *edits; i++) {
        begin(5000);
        w.nodes[0].edit = edits[i];
        challenge();
        expect_failure(DSDN_E_PROOF, "not the sampled one");
    }
    begin(5000);
    w.nodes[0].lacks = true; /* a chunk that is still arriving proves nothing */
    challenge();
    expect_failure(DSDN_E_NOT_FOUND, "does not have the chunk");
}

static void a_hold_names_its_leaf_and_time_and_may_be_refused(void **state)
{
    (void)state;
    for (int refuses = 0; refuses < 2; refuses++) {
        begin(100);
        w.nodes[0].lacks = refuses;
        must(dsdn_client_hold(w.client, &(struct dsdn_hold_request){w.nodes[0].key.public_key, genesis, 5, 7000, &w}, w.now_ms, &w.id, test_error()));
        finish();
        assert_true(w.nodes[0].last.leaf == 5 && w.nodes[0].last.hold_ms == 7000);
        assert_int_equal(w.out.code, refuses ? DSDN_E_AUTHORITY : DSDN_OK);
    }
}

/* ---- the server ---- */

static void the_errors_of_the_store_reach_the_client(void **state)
{
    static const struct {
        int stored, received;
    } cases[] = {{DSDN_E_NOT_FOUND, DSDN_E_NOT_FOUND}, {DSDN_E_AUTHORITY, DSDN_E_AUTHORITY},   {DSDN_E_CHECKSUM, DSDN_E_CHECKSUM},
                 {DSDN_E_PROOF, DSDN_E_PROOF},         {DSDN_E_MALFORMED, DSDN_E_MALFORMED},   {DSDN_E_NO_SPACE, DSDN_E_NO_SPACE},
                 {DSDN_E_NO_MEMORY, DSDN_E_IO},        {DSDN_E_INCOMPLETE, DSDN_E_INCOMPLETE}, {DSDN_E_LOCKED, DSDN_E_AGAIN}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(100);
        w.nodes[0].store_code = cases[i].stored;
        w.nodes[0].wait_ms = 5000;
        push(false);
        expect_failure(cases[i].received, "could not be sent");
    }
    begin(100);
    w.nodes[0].store_code = DSDN_E_CHECKSUM; /* a damaged leaf is one that it does not have */
    fetch_from(1);
    expect_failure(DSDN_E_NOT_FOUND, "does not have the chunk");
}

static uint32_t status_of(const struct dsdn_job *job, uint64_t now_ms)
{
    static uint8_t frame[DSDN_FRAME_MAX];
    struct dsdn_reply reply;
    must(dsdn_reply_decode(frame, dsdn_serve_run(w.nodes[0].serve, job, now_ms, frame), &reply, test_error()));
    assert_int_equal(reply.wait_ms, reply.status == DSDN_STATUS_BUSY ? 50 : 0);
    return reply.status;
}

static void the_server_admits_bytes_up_to_each_limit(void **state)
{
    (void)state;
    for (int for_all = 0; for_all < 2; for_all++) {
        struct node *n = w.nodes;
        const struct dsdn_transfer_store store = {.self = n, .read = store_read};
        struct dsdn_serve_options options = {.genesis = genesis, .key = &n->key, .seed = genesis, .store = &store};
        struct dsdn_serve_counts counts;
        struct dsdn_job jobs[4];
        begin(4 * LEAF);
        *(for_all ? &options.bytes_max : &options.peer_bytes_max) = 2 * LEAF;
        dsdn_serve_free(n->serve);
        n->serve = dsdn_serve_new(&options);
        fetch_from(1);
        take_outputs();
        for (int i = 0; i < 3; i++) deliver_one();
        for (int i = 0; i < 3; i++) assert_int_equal(dsdn_serve_take(n->serve, w.queue[i].bytes, w.queue[i].len, 0, w.now_ms, &jobs[i]), i < 2);
        assert_int_equal(status_of(&jobs[2], w.now_ms), DSDN_STATUS_BUSY);
        assert_int_equal(status_of(&jobs[0], jobs[0].ask.deadline_ms), DSDN_STATUS_OK);
        assert_int_equal(status_of(&jobs[0], jobs[0].ask.deadline_ms + 1), DSDN_STATUS_LATE);
        dsdn_serve_done(n->serve, &jobs[0]);
        dsdn_serve_done(n->serve, &jobs[2]);
        assert_true(dsdn_serve_take(n->serve, w.queue[3].bytes, w.queue[3].len, 0, w.now_ms, &jobs[3]));
        assert_false(dsdn_serve_take(n->serve, w.queue[3].bytes, 50, 0, w.now_ms, &jobs[0]));
        assert_int_equal(status_of(&jobs[0], w.now_ms), DSDN_STATUS_BAD_FRAME);
        assert_false(dsdn_serve_take(n->serve, genesis, 32, 0, w.now_ms, &jobs[0]));
        assert_int_equal(status_of(&jobs[0], w.now_ms), DSDN_STATUS_BAD_VERSION);
        dsdn_serve_counts(n->serve, &counts);
        assert_true(counts.requests == 9 && counts.busy == 1 && counts.refused == 2 && counts.peers == 1);
        assert_int_equal(counts.bytes_in_flight, 2 * LEAF);
    }
}

/* ---- pieces ---- */

static void fetch_piece(uint32_t holders, uint32_t offset, uint32_t len)
{
    must(try_fetch((struct dsdn_fetch){.node_cnt = holders, .offset = offset, .len = len, .stripe = &w.stripe}));
}

/* Bit n: node n has been asked for a leaf. */
static unsigned readers(void)
{
    unsigned set = 0;
    for (int i = 0; i < PIECES; i++) set |= (unsigned)(w.nodes[i].asked[DSDN_ASK_GET] != 0) << i;
    return set;
}

static void a_piece_is_read_from_the_best_pieces_after_it(void **state)
{
    static const struct {
        uint8_t row, holders, doubtful, absent, readers;
    } cases[] = {
        {0, 1, 0x0, 0x0, 0x1}, {0, 0, 0x0, 0x0, 0x6}, {2, 0, 0x0, 0x0, 0x9}, {0, 1, 0x1, 0x0, 0x6},
        {0, 1, 0x7, 0x0, 0x1}, {0, 0, 0x2, 0x0, 0xc}, {0, 1, 0x0, 0x1, 0x7}, {0, 0, 0x0, 0x4, 0xe},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(1000);
        w.stripe.row = cases[i].row;
        for (int row = 0; row < PIECES; row++) {
            w.stripe.piece[row].doubtful = cases[i].doubtful >> row & 1;
            w.nodes[row].store_code = cases[i].absent >> row & 1 ? DSDN_E_NOT_FOUND : DSDN_OK;
        }
        fetch_piece(cases[i].holders, 0, 0);
        expect_bytes(0, 1000);
        assert_int_equal(readers(), cases[i].readers);
        assert_int_equal(w.out.decoded, cases[i].readers != 1);
    }
}

static void any_two_pieces_may_lack_a_holder(void **state)
{
    (void)state;
    for (int wanted = 0; wanted < PIECES; wanted++)
        for (int distance = 1; distance < PIECES; distance++) {
            begin(1000);
            w.stripe.row = (uint8_t)wanted;
            w.stripe.piece[(wanted + distance) % PIECES].node_cnt = 0;
            fetch_piece(0, 0, 0);
            expect_bytes(0, 1000);
        }
}

static void ranges_are_decoded_across_windows_and_leaves(void **state)
{
    (void)state;
    begin(SIZE_MOST);
    fetch_piece(0, 0, 0);
    expect_bytes(0, SIZE_MOST);
    assert_int_equal(w.nodes[1].asked[DSDN_ASK_GET], LEAVES);
    fetch_piece(0, 3 * LEAF - 10, 20);
    expect_bytes(3 * LEAF - 10, 20);
    must(try_fetch((struct dsdn_fetch){.len = 3 * LEAF, .have = (const uint8_t[2]){0x5}, .stripe = &w.stripe}));
    expect_bytes(LEAF, LEAF);
    assert_int_equal(w.nodes[1].asked[DSDN_ASK_GET], LEAVES + 2 + 1);
    assert_int_equal(try_fetch((struct dsdn_fetch){.len = LEAF, .have = (const uint8_t[2]){0x5}, .stripe = &w.stripe}), DSDN_E_USAGE);
}

static void too_few_pieces_are_reported_after_two_attempts_at_each(void **state)
{
    (void)state;
    begin(1000);
    w.stripe.piece[3].node_cnt = 0;
    w.nodes[2].store_code = DSDN_E_IO;
    fetch_piece(0, 0, 0);
    expect_failure(DSDN_E_IO, "takes 2 other pieces of its stripe, but only 1 can be read");
    assert_int_equal(w.nodes[2].asked[DSDN_ASK_GET], 2);
    w.stripe.piece[2].node_cnt = 0;
    assert_int_equal(try_fetch((struct dsdn_fetch){.stripe = &w.stripe}), DSDN_E_NOT_FOUND);
}

static void a_stripe_that_decodes_to_other_bytes_is_inconsistent(void **state)
{
    (void)state;
    pieces[2][0] ^= 1;
    for (uint32_t holders = 0; holders < 2; holders++) { /* a holder gives only the hashes, which also check a part of the piece */
        begin(LEAF + 1);
        w.nodes[0].store_code = DSDN_E_NOT_FOUND;
        fetch_piece(holders, 0, holders);
        expect_failure(DSDN_E_CHECKSUM, "do not decode to the declared piece");
        assert_true(w.out.decoded);
    }
    pieces[2][0] ^= 1;
}

static void a_silent_holder_of_a_piece_costs_three_seconds_once(void **state)
{
    (void)state;
    begin(1000);
    w.nodes[0].deaf = 1u << DSDN_ASK_GET;
    fetch_piece(1, 0, 0);
    assert_int_equal(finish(), 3000);

    begin(1000);
    w.nodes[0].deaf = 1u << DSDN_ASK_HELLO;
    fetch_piece(1, 0, 0);
    assert_int_equal(finish(), 3000);
    fetch_piece(1, 0, 0);
    assert_int_equal(finish(), 0);
    w.nodes[0].deaf = 0;
    after(10000);
    for (int back = 0; back < 2; back++) { /* it is greeted in the background, and serves the fetch after that */
        after(1000);
        fetch_piece(1, 0, 0);
        expect_bytes(0, 1000);
        assert_int_equal(w.out.decoded, !back);
    }
}

static void a_stopped_piece_cancels_its_parts(void **state)
{
    (void)state;
    begin(1000);
    w.nodes[1].deaf = w.nodes[2].deaf = 1u << DSDN_ASK_GET;
    fetch_piece(0, 0, 0);
    after(0);
    dsdn_client_stop(w.client, w.id);
    after(0);
    assert_true(w.out.cancels == 2 && !w.out.done);
    assert_int_equal(dsdn_client_due(w.client), UINT64_MAX);
}

/* ---- nodes that are away ---- */

static void a_silent_node_is_avoided_for_a_minute_and_listed_until_it_answers(void **state)
{
    struct away_list list = {.cnt = 0};
    (void)state;
    away_note(&list, 1, DSDN_E_NO_SPACE, 0);
    assert_false(away_listed(&list, 0) || away_listed(&list, 1));
    away_note(&list, 1, DSDN_E_IO, 5);
    away_note(&list, 1, DSDN_E_NO_SPACE, 6);
    assert_true(away_avoided(&list, 1, 60004) && !away_avoided(&list, 1, 60005) && away_listed(&list, 1));
    away_note(&list, 1, DSDN_OK, 7);
    assert_false(away_listed(&list, 1));
    for (uint64_t node = 1; node <= AWAY_NODES + 1; node++) away_note(&list, node, DSDN_E_AGAIN, 8);
    assert_true(!away_listed(&list, 1) && away_listed(&list, 2) && away_listed(&list, AWAY_NODES + 1));
}

/* ---- sizes, queues and late news ---- */

static int offset_by;

static void change_a_size(struct dsdn_reply *reply)
{
    if (reply->kind == DSDN_ASK_GET) reply->bytes.len--;
    if (reply->kind == DSDN_ASK_OFFER) reply->have.size--;
    if (reply->kind == DSDN_ASK_CHALLENGE) reply->block++;
    if (reply->kind != DSDN_ASK_LEAVES) return;
    reply->hashes.count += (uint32_t)offset_by;
    reply->hashes.len = 32 * reply->hashes.count;
}

static void answer_a_later_request(struct dsdn_reply *reply)
{
    reply->sequence += reply->kind == DSDN_ASK_OFFER;
}

static void an_answer_with_another_size_or_number_is_refused(void **state)
{
    (void)state;
    for (offset_by = -1; offset_by <= 1; offset_by++) {
        begin(offset_by ? LEAF + 100 : 100);
        memset(w.stripe.piece[0].leaf_root, 0, 32); /* without a root, only the count can be checked */
        w.nodes[0].edit = change_a_size;
        fetch_from(1);
        expect_failure(DSDN_E_PROOF, offset_by ? "leaf hashes" : "leaf 0");
    }
    for (int i = 0; i < 3; i++) {
        begin(100);
        w.nodes[0].edit = i == 2 ? answer_a_later_request : change_a_size;
        if (i)
            push(false);
        else
            challenge();
        expect_failure(i ? DSDN_E_MALFORMED : DSDN_E_PROOF, "node");
    }
}

static void impossible_transfers_are_refused_and_complete_ones_end(void **state)
{
    (void)state;
    begin(100);
    for (uint32_t i = 0; i < 3; i++) {
        const uint32_t size = i == 1 ? DSDN_CHUNK_LARGE_MAX + 1 : i;
        assert_int_equal(dsdn_client_challenge(w.client,
                                               &(struct dsdn_fetch){.size = size, .node_cnt = i < 2}, genesis,
                                               0, &w.id, NULL),
                         DSDN_E_USAGE);
        if (i < 2)
            assert_int_equal(
                dsdn_client_push(w.client, &(struct dsdn_push){.offer.size = size}, 0, &w.id, NULL),
                DSDN_E_USAGE);
    }
    must(try_fetch((struct dsdn_fetch){.node_cnt = 1, .have = (const uint8_t[]){1}}));
    expect_bytes(0, 0);
    assert_false(dsdn_client_status(w.client, w.id, &(struct dsdn_transfer_status){0}));
}

static void short_timeouts_also_hold_when_there_are_others(void **state)
{
    (void)state;
    for (int commit = 0; commit < 2; commit++) {
        begin(100);
        dsdn_client_free(w.client);
        w.client = dsdn_client_new(&(struct dsdn_client_options){
            .genesis = genesis, .key = &w.key, .seed = genesis, .answer_ms = 700, .commit_ms = 900});
        w.nodes[0].deaf = 1u << (commit ? DSDN_ASK_COMMIT : DSDN_ASK_PUT);
        push(true);
        assert_int_equal(finish(), commit ? 900 : 700);
    }
}

static void a_failed_greeting_also_ends_the_transfers_in_line(void **state)
{
    (void)state;
    struct dsdn_client_out out;
    uint32_t failed = 0;
    char text[200];
    begin(100);
    for (uint32_t i = 0; i < DSDN_CLIENT_BEGUN + 2; i++) push(true);
    take_outputs();
    dsdn_client_say(w.client, w.id, w.now_ms, text, sizeof text);
    assert_non_null(strstr(text, "HELLO to node"));
    dsdn_client_stop(w.client, w.id + 1);
    for (int twice = 0; twice < 2; twice++) dsdn_client_lost(w.client, w.queue[0].tag, "refused", w.now_ms);
    while (dsdn_client_next(w.client, w.now_ms, &out))
        failed += out.what == DSDN_CLIENT_DONE && out.code == DSDN_E_IO;
    assert_int_equal(failed, DSDN_CLIENT_BEGUN + 2);
    for (uint32_t i = 0; i < DSDN_CLIENT_BEGUN + 2; i++) push(true); /* freed while they wait */
}

static void a_stopped_fetch_hands_out_neither_leaf_nor_evidence(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) {
        begin(100);
        w.nodes[0].edit = i % 2 ? sign_a_wrong_leaf : NULL;
        fetch_from(1);
        for (take_outputs(); !w.nodes[0].asked[DSDN_ASK_PROVE];) deliver_one();
        if (i < 2) dsdn_client_stop(w.client, w.id);
        answer_one();
        if (i >= 2) dsdn_client_stop(w.client, w.id);
        after(0);
        assert_true(w.nodes[0].asked[DSDN_ASK_GET] && !w.out.bytes && !w.out.evidence && !w.out.done);
    }
}

static void a_stop_names_one_of_several_piece_fetches(void **state)
{
    (void)state;
    begin(100);
    fetch_piece(0, 0, 0);
    const dsdn_transfer_id first = w.id;
    fetch_piece(0, 0, 0);
    dsdn_client_stop(w.client, first);
    dsdn_client_stop(w.client, UINT32_MAX);
    expect_bytes(0, 100);
}

static void a_holder_that_is_asked_late_checks_the_decoded_leaves(void **state)
{
    (void)state;
    for (uint8_t wrong = 0; wrong < 2; wrong++) {
        pieces[0][0] ^= wrong;
        begin(LEAF + 100);
        w.stripe.piece[0].doubtful = true;
        fetch_piece(1, 0, 0);
        for (take_outputs(); !w.out.bytes;) deliver_one();
        for (int i = 1; i < PIECES; i++) w.nodes[i].status[DSDN_ASK_GET] = DSDN_STATUS_ABSENT;
        finish();
        pieces[0][0] ^= wrong;
        assert_int_equal(w.nodes[0].asked[DSDN_ASK_LEAVES], 1);
        assert_int_equal(w.out.code, wrong ? DSDN_E_CHECKSUM : DSDN_OK);
    }
}

static void a_late_request_keeps_its_session(void **state)
{
    (void)state;
    begin(100);
    fetch_from(1);
    for (take_outputs(); !w.nodes[0].asked[DSDN_ASK_PROVE];) deliver_one();
    w.now_ms += 120001;
    answer_one();
    expect_bytes(0, 100);
    assert_true(w.nodes[0].asked[DSDN_ASK_GET] == 2 && w.nodes[0].asked[DSDN_ASK_HELLO] == 1);
}

static bool no_address(void *self, const uint8_t node[32], char *out, size_t cap)
{
    return (void)self, (void)node, (void)out, (void)cap, false;
}

static void keep_error(void *self, const struct dsdn_client_out *out)
{
    *(struct dsdn_error *)self = *out->error;
}

static void a_node_without_an_address_fails_at_once(void **state)
{
    (void)state;
    begin(100);
    push(true);
    dsdn_exchange_step(
        &(struct dsdn_exchange){
            .client = w.client, .address = no_address, .take = keep_error, .self = &w.out.error},
        w.now_ms);
    assert_non_null(strstr(w.out.error.message, "no address"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_node_gets_three_tries_or_one_if_there_are_others),
        cmocka_unit_test(only_a_refusal_that_may_pass_is_tried_again),
        cmocka_unit_test(a_busy_node_is_asked_when_it_says_for_a_minute),
        cmocka_unit_test(a_busy_handshake_is_repeated_unless_other_nodes_will_do),
        cmocka_unit_test(the_seventeenth_client_of_a_key_waits_for_a_session),
        cmocka_unit_test(clients_that_hand_on_their_sessions_greet_once_a_minute),
        cmocka_unit_test(a_good_answer_gives_a_busy_node_another_minute),
        cmocka_unit_test(busy_halves_the_window_once_for_what_was_under_way),
        cmocka_unit_test(requests_that_are_lost_together_count_as_one_failure),
        cmocka_unit_test(a_slow_leaf_or_greeting_is_asked_of_the_next_holder_after_300_ms),
        cmocka_unit_test(it_says_what_a_transfer_waits_for),
        cmocka_unit_test(a_push_needs_the_right_answers_and_receipt),
        cmocka_unit_test(only_a_signed_wrong_leaf_of_a_declared_tree_is_evidence),
        cmocka_unit_test(a_challenge_needs_block_number_and_path),
        cmocka_unit_test(a_hold_names_its_leaf_and_time_and_may_be_refused),
        cmocka_unit_test(the_errors_of_the_store_reach_the_client),
        cmocka_unit_test(the_server_admits_bytes_up_to_each_limit),
        cmocka_unit_test(a_piece_is_read_from_the_best_pieces_after_it),
        cmocka_unit_test(any_two_pieces_may_lack_a_holder),
        cmocka_unit_test(ranges_are_decoded_across_windows_and_leaves),
        cmocka_unit_test(too_few_pieces_are_reported_after_two_attempts_at_each),
        cmocka_unit_test(a_stripe_that_decodes_to_other_bytes_is_inconsistent),
        cmocka_unit_test(a_silent_holder_of_a_piece_costs_three_seconds_once),
        cmocka_unit_test(a_stopped_piece_cancels_its_parts),
        cmocka_unit_test(a_silent_node_is_avoided_for_a_minute_and_listed_until_it_answers),
        cmocka_unit_test(an_answer_with_another_size_or_number_is_refused),
        cmocka_unit_test(impossible_transfers_are_refused_and_complete_ones_end),
        cmocka_unit_test(short_timeouts_also_hold_when_there_are_others),
        cmocka_unit_test(a_failed_greeting_also_ends_the_transfers_in_line),
        cmocka_unit_test(a_stopped_fetch_hands_out_neither_leaf_nor_evidence),
        cmocka_unit_test(a_stop_names_one_of_several_piece_fetches),
        cmocka_unit_test(a_holder_that_is_asked_late_checks_the_decoded_leaves),
        cmocka_unit_test(a_late_request_keeps_its_session),
        cmocka_unit_test(a_node_without_an_address_fails_at_once),
    };
    struct dsdn_erasure encoder;
    uint64_t seed = 1;
    for (size_t at = 0; at + 8 <= SIZE_MOST; at += 8)
        for (int row = 0; row < 2; row++) dsdn_store64(pieces[row] + at, test_random(&seed));
    dsdn_erasure_encoder(&encoder, 2, PIECES);
    for (uint32_t row = 0; row < 2; row++) dsdn_erasure_add(&encoder, row, pieces[row], SIZE_MOST, (uint8_t *[]){pieces[2], pieces[3]});
    if (dsdn_sign_self_test(NULL)) return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    end();
    return failed;
}
