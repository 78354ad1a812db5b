/* The swarm message by message: the bytes of frames, HELLO and BYE, its deadlines to the millisecond, its counters, and who makes
 * room for whom (docs/formats/peers.md, docs/reference/peers.md). */
#include "tests/support/peer_wire.h"

#include "adapters/p2p/swarm_private.h"

enum { NEWS = 0xf0, UPLOAD, HISTORY, KIB = 1024 };

static struct heard {
    uint32_t ups, downs, messages, responses, ends;
    struct swarm_response response;
    size_t history_len; /* of its responses */
} heard, heard_short;

static void on_up(void *self, struct swarm_peer *peer)
{
    (void)peer;
    ((struct heard *)self)->ups++;
}

static void on_down(void *self, struct swarm_peer *peer)
{
    (void)peer;
    ((struct heard *)self)->downs++;
}

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    ((struct heard *)self)->messages++;
    swarm_respond(peer, m->kind, m->request, SWARM_OK, BODY(FILL(0, m->kind == HISTORY ? heard.history_len : 0)));
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    (void)self, (void)peer;
    heard.responses++;
    heard.response = *r;
}

static void on_ended(void *self, const struct swarm_end *end)
{
    (void)end;
    ((struct heard *)self)->ends++;
}

static const struct swarm_kind kinds[] = {{NEWS, LANE_GOSSIP, 100, 10, false},
                                          {UPLOAD, LANE_BULK, BULK_MAX, 0, false},
                                          {HISTORY, LANE_BULK, 8, BULK_MAX - 1, true},
                                          {0, LANE_CONTROL, 0, 0, false}};
static const struct swarm_protocol talk = {
    .kinds = kinds, .capabilities = 1 << 9, .up = on_up, .down = on_down, .message = on_message, .response = on_response, .ended = on_ended};
static const struct swarm_protocol short_talk = {.short_links = true, .up = on_up, .down = on_down, .ended = on_ended};

static void open_with(struct swarm_options options)
{
    heard = heard_short = (struct heard){.ups = 0};
    wire_open(&options);
    assert_int_equal(swarm_add(wire.swarm, &talk, &heard, NULL), 0);
    assert_int_equal(swarm_add(wire.swarm, &short_talk, &heard_short, NULL), 0);
}

static int set_up(void **state)
{
    (void)state;
    open_with((struct swarm_options){.port = 0});
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    wire_close();
    return heard.ups != heard.downs || heard_short.ups != heard_short.downs;
}

static void reopen_with(struct swarm_options options)
{
    assert_int_equal(tear_down(NULL), 0);
    open_with(options);
}

#define assert_lasts(far, ms, reason)                                                                        \
    do {                                                                                                     \
        wire_pass((ms) - 1);                                                                                 \
        assert_int_equal(far_bye(far), -1);                                                                  \
        wire_pass(1);                                                                                        \
        assert_int_equal(far_bye(far), reason);                                                              \
    } while (0)

/* ---- bytes ---- */

static void hello_has_the_documented_bytes(void **state)
{
    (void)state;
    reopen_with((struct swarm_options){.name = "testnet", .role = ROLE_STORAGE, .class_ = CLASS_DATACENTER, .port = 4000});
    struct far *far = far_knock(far_new(NULL));
    const struct sent *hello = far_next(far, KIND_HELLO);
    assert_body(hello, BODY(U16(1), U16(0), U8(1), FILL(0, 31), U8(1), U8(1), U16(4000), U64(1 << 9), ADDRESS(far->address), U8(7),
                            TEXT("testnet")));
    assert_true(hello->lane == LANE_CONTROL && hello->request == 0);

    far_tell(far, KIND_HELLO, BODY(U16(1), U16(9), FILL(0, 32), U8(5), U8(255), U16(77), U64(UINT64_C(1) << 40), FILL(3, 16), U16(88),
                                   U8(64), TEXT("a\n\x7f~ "), FILL('x', 59), TEXT("later fields")));
    const struct hello *h = &far->peer->hello;
    assert_true(far_is_up(far) && h->minor == 9 && h->role == ROLE_NONE && h->port == 77 && h->capabilities == UINT64_C(1) << 40);
    assert_true(h->seen.ip[15] == 3 && h->seen.port == 88 && strlen(h->name) == 64);
    assert_memory_equal(h->name, "a?\?~ x", 6);
}

static void a_hello_that_breaks_a_rule_is_refused(void **state)
{
    static const struct {
        uint8_t role, class_, name_len;
        size_t name_bytes;
        bool accepted;
    } rows[] = {{1, 0, 0, 0, true},    {1, 2, 0, 0, false},      {1, 255, 0, 0, false}, {2, 0, 0, 0, false},
                {0, 255, 3, 2, false}, {0, 255, 65, 65, false}, {4, 255, 3, 3, true}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct far *far = far_knock(far_new(NULL));
        far_tell(far, KIND_HELLO, BODY(U16(1), FILL(0, 34), U8(rows[i].role), U8(rows[i].class_), FILL(0, 28), U8(rows[i].name_len),
                                       FILL('n', rows[i].name_bytes)));
        assert_int_equal(far_bye(far), rows[i].accepted ? -1 : BYE_INVALID_HANDSHAKE);
    }
    struct far *newer = far_knock(far_new(NULL)), *cut = far_knock(far_new(NULL));
    far_tell(newer, KIND_HELLO, BODY(U16(2), U16(0)));
    far_tell(cut, KIND_HELLO, BODY(U16(2), U8(0)));
    assert_true(far_bye(newer) == BYE_PROTOCOL_INCOMPATIBLE && far_bye(cut) == BYE_INVALID_HANDSHAKE);
}

static void bye_follows_what_is_queued_and_the_link_lingers_for_two_seconds(void **state)
{
    (void)state;
    struct far *far = far_dialled();
    assert_true(swarm_send(far->peer, UPLOAD, BODY(FILL(1, 100 * (size_t)KIB))));
    swarm_disconnect(far->peer, BYE_ROLE_NOT_NEEDED, "good\tbye");
    assert_false(swarm_send(far->peer, NEWS, NO_BODY));
    assert_body(far_next(far, UPLOAD)->next, BODY(U8(1), TEXT("good?bye")));
    wire_pass(1999);
    assert_true(far->peer && heard.downs == 1 && swarm_count(wire.swarm) == 0);
    wire_pass(1);
    assert_true(!far->peer && heard.ends == 1);

    struct far *liar = far_dialled();
    assert_true(swarm_send(liar->peer, NEWS, NO_BODY));
    swarm_ban(liar->peer, "it lied");
    swarm_ban(liar->peer, "it lied again");
    assert_true(far_bye(liar) == BYE_BANNED && !far_next(liar, NEWS) && swarm_counters(wire.swarm)->bans == 1);
}

static void the_reason_of_a_peer_is_recorded(void **state)
{
    static const uint8_t reasons[][2] = {{3, BYE_TOO_MANY_PEERS}, {10, BYE_MALFORMED}, {11, BYE_SHUTDOWN}};
    (void)state;
    for (size_t i = 0; i < COUNT(reasons); i++) {
        struct far *far = far_dialled();
        uint64_t id = far->peer->id;
        far_tell(far, KIND_BYE, BODY(U8(reasons[i][0]), FILL('x', 255)));
        wire_tick();
        const struct swarm_end *end = swarm_ended(wire.swarm, 0);
        assert_true(end->reason == reasons[i][1] && end->by_peer && end->was_up && end->outbound && strlen(end->text) == 119);
        assert_true(end->id == id && dsdn_equal32(end->key, far->key) && end->time_ms == WIRE_EPOCH_MS + wire.now_ms && !far->peer);
    }
}

static void the_last_256_ends_are_remembered(void **state)
{
    (void)state;
    for (uint32_t i = 1; i <= 258; i++) {
        far_hang_up(far_knock(far_new(NULL)));
        uint32_t kept = i < 256 ? i : 256;
        assert_true(swarm_ended(wire.swarm, 0)->id == i && swarm_ended(wire.swarm, kept - 1)->id == i - kept + 1);
        assert_null(swarm_ended(wire.swarm, kept));
    }
}

/* ---- requests ---- */

static const struct swarm_response *respond_with(struct far *far, struct dsdn_view body)
{
    assert_true(swarm_request(far->peer, NEWS, NO_BODY, 1000, 42));
    far_write(far, NEWS, true, far_next(far, NEWS)->request, body);
    return &heard.response;
}

static void responses_are_read(void **state)
{
    (void)state;
    struct far *far = far_dialled(), *empty = far_dialled(), *wordy = far_dialled();
    assert_true(respond_with(far, BODY(U8(0), FILL(1, 10)))->body.len == 10 && heard.response.tag == 42);
    assert_int_equal(respond_with(far, BODY(U8(5)))->status, SWARM_REFUSED);
    assert_int_equal(respond_with(far, BODY(U8(3)))->status, SWARM_UNSUPPORTED);
    assert_int_equal(respond_with(far, BODY(U8(1), U32(59999)))->retry_ms, 59999);
    assert_int_equal(respond_with(far, BODY(U8(1), U32(60001)))->retry_ms, 60000);
    assert_true(respond_with(far, BODY(U8(1), U16(5)))->retry_ms == 1000 && heard.response.body.len == 0);
    respond_with(empty, NO_BODY);
    respond_with(wordy, BODY(U8(0), FILL(1, 11)));
    assert_true(far_is_up(far) && far_bye(empty) == BYE_MALFORMED && far_bye(wordy) == BYE_MALFORMED && heard.responses == 6);
}

static void a_response_needs_the_kind_and_number_of_an_open_request(void **state)
{
    (void)state;
    struct far *far = far_dialled();
    assert_true(swarm_request(far->peer, NEWS, NO_BODY, 700, 0));
    const struct sent *request = far_next(far, NEWS);
    far_write(far, UPLOAD, true, request->request, BODY(U8(0)));
    far_write(far, NEWS, true, request->request + 1, BODY(U8(0)));
    wire_pass(699);
    assert_int_equal(heard.responses, 0);
    wire_pass(1);
    far_answer(far, request, SWARM_OK, NO_BODY);
    assert_true(heard.responses == 1 && heard.response.status == SWARM_TIMEOUT && far_is_up(far));
}

static void our_own_pause_does_not_count_against_a_peer(void **state)
{
    (void)state;
    struct far *far = far_dialled(), *silent = far_knock(far_new(NULL));
    assert_true(swarm_request(far->peer, NEWS, NO_BODY, 5000, 0));
    wire.now_ms += 100000; /* of which two seconds count */
    wire_pass(0);
    assert_lasts(silent, 3000, BYE_TIMEOUT);
    assert_true(heard.responses == 1 && far_is_up(far));
    swarm_set_time(wire.swarm, 5, 6);
    assert_true(swarm_now(wire.swarm) == wire.now_ms && swarm_time(wire.swarm) == 6);
}

static void a_removed_protocol_leaves_nothing_behind(void **state)
{
    (void)state;
    struct far *far = far_dialled();
    for (int i = 0; i < 32; i++) assert_true(swarm_request(far->peer, NEWS, NO_BODY, 1000, 0));
    assert_int_equal(swarm_add(wire.swarm, &(struct swarm_protocol){.kinds = kinds + 1}, NULL, NULL), DSDN_E_USAGE);
    swarm_remove(wire.swarm, &talk);
    assert_int_equal(heard.downs, 1);
    const struct sent *response = far_ask(far, NEWS, NO_BODY);
    assert_true(response->status == SWARM_UNSUPPORTED && response->lane == LANE_CONTROL);
    assert_int_equal(swarm_add(wire.swarm, &talk, &heard, NULL), 0);
    assert_true(heard.ups == 2 && swarm_request(far->peer, NEWS, NO_BODY, 5000, 0));
    wire_pass(2000);
    assert_int_equal(heard.responses, 0);
}

/* ---- time ---- */

static void a_dial_gets_five_seconds_unless_told_otherwise(void **state)
{
    static const uint32_t connect_ms[][2] = {{0, 5000}, {700, 700}};
    (void)state;
    for (size_t i = 0; i < COUNT(connect_ms); i++) {
        reopen_with((struct swarm_options){.connect_ms = connect_ms[i][0]});
        assert_true(swarm_dial(wire.swarm, &far_new(NULL)->address, NULL));
        wire_pass(connect_ms[i][1] - 1);
        assert_int_equal(heard.ends, 0);
        wire_pass(1);
        assert_int_equal(swarm_ended(wire.swarm, 0)->reason, BYE_UNREACHABLE);
    }
}

static void a_silent_link_is_pinged_every_15_seconds_and_ends_after_a_minute(void **state)
{
    (void)state;
    struct far *far = far_new(NULL);
    far->mute = true;
    far_dial(far);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(far_count(far, KIND_PING), 1);
        assert_due_in(far, KIND_PING, 15000);
    }
    assert_lasts(far, 15000, BYE_TIMEOUT);
}

static void a_busy_link_is_measured_every_five_minutes(void **state)
{
    (void)state;
    struct far *far = far_new(NULL);
    far->mute = true;
    const struct sent *ping = far_next(far_dial(far), KIND_PING);
    wire_pass(70);
    far_answer(far, ping, SWARM_OK, NO_BODY);
    assert_int_equal(far->peer->rtt_ms, 70);
    for (int i = 0; i < 29; i++, wire_pass(10000)) assert_response(far_ask(far, KIND_PING, NO_BODY), SWARM_OK, NO_BODY);
    far_tell(far, NEWS, NO_BODY);
    assert_due_in(far, KIND_PING, 9930);
    assert_int_equal(far_count(far, KIND_PING), 1);
}

static void a_link_that_takes_nothing_for_30_seconds_ends(void **state)
{
    static uint8_t frame[FRAME_MAX];
    (void)state;
    struct far *far = far_dialled();
    wire_pass(5000);
    far->deaf = true;
    assert_true(swarm_send(far->peer, UPLOAD, BODY(FILL(0, 100 * (size_t)KIB))));
    wire_pass(20000);
    assert_int_not_equal(swarm_output(far->peer, frame, sizeof frame), 0);
    wire_pass(29999);
    assert_true(far_is_up(far));
    wire_pass(1);
    assert_false(far_is_up(far));
}

/* ---- queues and rates ---- */

static void a_congested_link_still_takes_announcements_and_refuses_bulk_requests(void **state)
{
    (void)state;
    struct far *far = far_dialled();
    far->deaf = true;
    assert_true(swarm_send(far->peer, UPLOAD, BODY(FILL(0, 511 * (size_t)KIB))));
    assert_true(swarm_send(far->peer, UPLOAD, BODY(FILL(0, KIB))));
    assert_false(swarm_send(far->peer, UPLOAD, NO_BODY));
    assert_true(swarm_send(far->peer, NEWS, NO_BODY) && swarm_queued(far->peer, LANE_GOSSIP) < KIB);
    far_ask(far, UPLOAD, NO_BODY);
    far_ask(far, HISTORY, NO_BODY);
    far_ask(far, HISTORY, NO_BODY);
    far_ask(far, NEWS, NO_BODY);
    assert_int_equal(heard.messages, 1);
    far->deaf = false;
    assert_response(far_response(far, 1), SWARM_BUSY, BODY(U32(1000)));
    assert_status(far_response(far, 3), SWARM_BUSY);
    assert_true(!far_response(far, 2) && swarm_queued(far->peer, LANE_BULK) == 0);
    wire_tick();
    assert_status(far_response(far, 2), SWARM_OK);
}

static void responses_that_pile_up_beyond_2_mib_end_the_link(void **state)
{
    (void)state;
    struct far *far = far_dialled();
    for (int i = 0; i < 3; i++) swarm_respond(far->peer, UPLOAD, 1, SWARM_OK, BODY(FILL(0, 682 * (size_t)KIB)));
    assert_true(far_is_up(far));
    swarm_respond(far->peer, UPLOAD, 1, SWARM_OK, BODY(FILL(0, 2 * (size_t)KIB)));
    assert_false(far_is_up(far));
}

static void a_link_may_send_1000_messages_or_4_mib_at_once(void **state)
{
    (void)state;
    struct far *chatty = far_dialled(), *bulky = far_dialled();
    for (int i = 0; i < 1001; i++) far_tell(chatty, NEWS, NO_BODY);
    assert_int_equal(heard.messages, 1000);
    for (int i = 0; i < 9; i++) far_tell(bulky, UPLOAD, BODY(FILL(0, 512 * (size_t)KIB)));
    assert_int_equal(heard.messages, 1008);
    wire_pass(1000);
    for (int i = 0; i < 201; i++) far_tell(chatty, NEWS, NO_BODY);
    for (int i = 0; i < 5; i++) far_tell(bulky, UPLOAD, BODY(FILL(0, 512 * (size_t)KIB)));
    assert_int_equal(heard.messages, 1212);
    far_tell(chatty, KIND_BYE, NO_BODY);
    assert_false(far_is_up(chatty));
}

static void strangers_and_registered_peers_each_have_a_budget_for_history(void **state)
{
    (void)state;
    reopen_with((struct swarm_options){.serve_mbit = 1});
    struct far *stranger = far_stranger(), *node = far_accept(far_with_role(NULL, ROLE_STORAGE));
    heard.history_len = 250000;
    assert_status(far_ask(stranger, HISTORY, NO_BODY), SWARM_OK);
    assert_status(far_ask(node, HISTORY, NO_BODY), SWARM_OK);
    assert_null(far_ask(stranger, HISTORY, NO_BODY));
    wire_pass(999);
    assert_null(far_response(stranger, 2));
    wire_pass(1);
    assert_status(far_response(stranger, 2), SWARM_OK);
}

/* ---- roles ---- */

static void a_role_is_claimed_for_15_seconds_after_the_log_confirmed_it(void **state)
{
    (void)state;
    reopen_with((struct swarm_options){.role = ROLE_VALIDATOR});
    struct far *far = far_dialled();
    assert_int_equal(far_next(far, KIND_HELLO)->body.bytes[36], ROLE_NONE);
    wire.standing = standing_of(ROLE_COORDINATOR);
    wire_pass(1000);
    assert_null(far_next(far, KIND_HELLO));
    wire.standing.roles |= 1 << ROLE_VALIDATOR;
    wire_pass(1000);
    assert_int_equal(far_next(far, KIND_HELLO)->body.bytes[36], ROLE_VALIDATOR);
    wire.stale = true;
    wire_pass(14000);
    assert_null(far_next(far, KIND_HELLO));
    wire_pass(1000);
    assert_int_equal(far_next(far, KIND_HELLO)->body.bytes[36], ROLE_NONE);
}

static void a_false_claim_is_banned_after_a_minute_without_a_break(void **state)
{
    (void)state;
    struct far *far = far_new(NULL);
    far->hello.role = ROLE_COORDINATOR;
    wire_tick();
    far_accept(far);
    wire_pass(59000);
    far->hello.role = ROLE_NONE;
    far_greet(far);
    far->hello.role = ROLE_VALIDATOR;
    far_greet(far);
    wire_pass(59000);
    assert_true(far_is_up(far) && far->peer->role == ROLE_NONE);
    wire_pass(1000);
    assert_string_equal(wire.ban, "it claims to be a validator, and the log has no such validator");
}

static void the_class_comes_from_the_log_unless_the_state_is_stale(void **state)
{
    (void)state;
    struct far *node = far_with_role(NULL, ROLE_STORAGE), *unknown = far_new(NULL);
    node->hello.role = unknown->hello.role = ROLE_STORAGE;
    node->hello.class_ = unknown->hello.class_ = CLASS_DATACENTER;
    assert_true(far_accept(node)->peer->class_ == CLASS_REGULAR && far_accept(unknown)->peer->class_ == CLASS_NONE);
    wire.stale = true;
    wire_pass(1000);
    assert_true(node->peer->class_ == CLASS_REGULAR && unknown->peer->class_ == CLASS_DATACENTER && unknown->peer->role == ROLE_STORAGE);
}

/* ---- counters, probes and short links ---- */

static struct far *accept_short(struct far *far)
{
    far->hello.capabilities = 1 << 5;
    return far_accept(far);
}

static void links_are_counted_and_short_ones_left_out(void **state)
{
    (void)state;
    const struct swarm_counters *c = swarm_counters(wire.swarm);
    struct far *node = far_new(NULL), *foreign = far_new(NULL), *visited = far_new(NULL);
    node->hello.role = ROLE_STORAGE;
    node->hello.class_ = CLASS_DATACENTER;
    foreign->hello.genesis[0] = 2;
    far_dial(node);
    assert_true(c->sent == node->peer->sent && c->received == node->peer->received && c->received == 8 + 67 + 8 + 1);
    far_hang_up(far_stranger());
    far_accept(foreign);
    far_hang_up(accept_short(far_new(NULL)));
    wire.dialling = visited;
    assert_int_not_equal(swarm_dial_short(wire.swarm, &visited->address, visited->key), 0);
    assert_true(far_next(far_pick_up(visited), KIND_HELLO)->body.bytes[40] & 1 << 5);
    assert_true(c->dials == 1 && c->dials_connected == 1 && c->handshakes == 3 && c->handshakes_succeeded == 2);
    assert_true(c->handshake_failures[BYE_NETWORK_MISMATCH] == 1 && c->disconnects[BYE_CONNECTION_LOST] == 1);
    assert_true(c->roles_seen[ROLE_STORAGE] == 1 && c->roles_seen[ROLE_NONE] == 1 && c->classes_seen[1] == 1 && c->classes_seen[2] == 1);
    assert_true(swarm_count(wire.swarm) == 1 && heard.ups == 2 && heard.ends == 2 && heard_short.ups == 4 && heard_short.ends == 3);
    assert_null(swarm_ended(wire.swarm, 2));
    assert_status(far_ask(visited, NEWS, NO_BODY), SWARM_UNSUPPORTED);
    assert_lasts(visited, 15000, BYE_TIMEOUT);
}

static void a_probe_ends_without_hello_and_needs_the_right_key(void **state)
{
    (void)state;
    for (uint8_t wrong = 0; wrong < 2; wrong++) {
        struct far *linked = far_stranger();
        assert_true(swarm_probe(wire.swarm, &linked->address, linked->key));
        struct far *probe = wire_next_dial();
        probe->key[31] = wrong;
        far_pick_up(probe);
        assert_true(far_bye(probe) == (wrong ? BYE_INVALID_HANDSHAKE : BYE_PEX_COMPLETED) && !far_next(probe, KIND_HELLO) && far_is_up(linked));
        assert_int_equal(swarm_counters(wire.swarm)->handshake_failures[BYE_PEX_COMPLETED], 0);
    }
}

/* ---- places ---- */

static struct far *with_key_of(const struct far *other, const char *address)
{
    struct far *far = far_new(address);
    memcpy(far->key, other->key, 32);
    return far;
}

static void within_ten_seconds_the_link_that_the_lower_key_dialled_stays(void **state)
{
    static const struct {
        uint8_t key; /* ours begins with 0x77 */
        uint32_t after_ms;
        bool replaced;
    } rows[] = {{0x78, 9999, false}, {0x78, 10000, true}, {0x76, 0, true}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct far *dialled = far_new(NULL);
        dialled->key[0] = rows[i].key;
        far_dial(dialled);
        wire_pass(rows[i].after_ms);
        struct far *inbound = far_accept(with_key_of(dialled, NULL));
        assert_int_equal(far_bye(rows[i].replaced ? dialled : inbound), BYE_DUPLICATE);
        assert_true(far_is_up(rows[i].replaced ? inbound : dialled));
    }
}

static void a_full_address_may_replace_its_links_and_a_validator_has_four_of_its_own(void **state)
{
    (void)state;
    struct far *first = far_accept(far_with_role("11.1.0.1", ROLE_STORAGE)), *validator = far_with_role("11.1.0.1", ROLE_VALIDATOR);
    for (int i = 0; i < 3; i++) far_accept(far_with_role("11.1.0.1", ROLE_STORAGE));
    assert_int_equal(far_bye(far_accept(far_with_role("11.1.0.1", ROLE_STORAGE))), BYE_TOO_MANY_PEERS);
    assert_true(far_is_up(far_accept(with_key_of(first, "11.1.0.1"))));
    for (int i = 0; i < 4; i++) assert_int_equal(far_bye(far_knock(with_key_of(validator, "11.1.0.1"))), -1);
    assert_int_equal(far_bye(far_knock(validator)), BYE_TOO_MANY_PEERS);
}

static void validators_and_coordinators_are_never_evicted_and_dials_need_no_place(void **state)
{
    (void)state;
    reopen_with((struct swarm_options){.inbound_max = 2});
    far_accept(far_with_role(NULL, ROLE_VALIDATOR));
    far_accept(far_with_role(NULL, ROLE_COORDINATOR));
    assert_int_equal(far_bye(far_accept(far_with_role(NULL, ROLE_STORAGE))), BYE_TOO_MANY_PEERS);
    assert_true(far_is_up(far_dialled()) && swarm_count(wire.swarm) == 3);
}

/* All are on loopback, so the four that are spared for their group are the oldest. */
static void the_youngest_is_evicted_unless_it_is_fast_or_useful(void **state)
{
    struct far *fars[32];
    (void)state;
    reopen_with((struct swarm_options){.inbound_max = COUNT(fars)});
    for (uint32_t i = 0; i < COUNT(fars); i++) {
        fars[i] = far_new("127.0.0.1");
        fars[i]->rtt_ms = i >= 23 ? 100 - i : 200;
        far_accept(fars[i]);
    }
    for (uint32_t i = 19; i < 24; i++, wire_pass(1)) swarm_useful(fars[i]->peer);
    assert_true(far_is_up(far_accept(far_new("127.0.0.1"))));
    for (uint32_t i = 0; i < COUNT(fars); i++) assert_int_equal(far_is_up(fars[i]), i != 19);
}

static void short_links_of_strangers_give_way_first(void **state)
{
    (void)state;
    struct far *node = accept_short(far_with_role(NULL, ROLE_STORAGE)), *stranger = accept_short(far_new(NULL));
    for (int i = 0; i < 62; i++) accept_short(far_with_role(NULL, ROLE_STORAGE));
    assert_int_equal(far_bye(stranger), -1);
    accept_short(far_with_role(NULL, ROLE_STORAGE));
    assert_true(far_bye(stranger) == BYE_TOO_MANY_PEERS && far_bye(accept_short(far_new(NULL))) == BYE_TOO_MANY_PEERS);
    assert_int_equal(far_bye(node), -1);
    accept_short(far_with_role(NULL, ROLE_STORAGE));
    assert_int_equal(far_bye(node), BYE_TOO_MANY_PEERS);
}

static void a_ban_spares_private_addresses_and_registered_neighbours(void **state)
{
    (void)state;
    struct far *at_home = far_accept(far_new("192.168.1.5")), *rented = far_accept(far_new("11.1.0.1"));
    swarm_ban(at_home->peer, "it lied");
    swarm_ban(rented->peer, "it lied");
    assert_true(far_is_up(far_accept(far_new("192.168.1.5"))) && far_is_up(far_accept(far_with_role("11.1.0.1", ROLE_STORAGE))));
    assert_int_equal(far_bye(far_accept(far_new("11.1.0.1"))), BYE_BANNED);
    swarm_clear_bans(wire.swarm);
    assert_false(far_is_banned(rented));
}

static void a_ban_lasts_a_day_or_until_10000_more(void **state)
{
    struct bans bans = {.ring = NULL};
    (void)state;
    bans_add(&bans, 3, 5, 1000);
    assert_true(bans_has(&bans, 3, 0, 86400999) && bans_has(&bans, 0, 5, 0) && !bans_has(&bans, 5, 3, 0) && !bans_has(&bans, 3, 5, 86401000));
    assert_false(bans_has(&bans, 20003, 20005, 0));
    for (uint64_t i = 1; i < 10000; i++) bans_add(&bans, 3 + 200 * i, 0, 1000);
    assert_true(bans_has(&bans, 3, 0, 0));
    bans_add(&bans, 7, 0, 1000);
    assert_true(!bans_has(&bans, 3, 5, 0) && bans_has(&bans, 203, 0, 0) && bans_has(&bans, 20003, 0, 0) && bans_has(&bans, 7, 0, 0));
    bans_clear(&bans);
}

static void a_ban_ends_every_link_to_the_key(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct far *lasting = far_stranger(), *other = far_stranger();
        struct far *links[] = {lasting, accept_short(with_key_of(lasting, NULL)),
                               far_knock(with_key_of(lasting, NULL))};
        swarm_ban(links[i]->peer, "it lied");
        far_greet(links[2]);
        for (size_t k = 0; k < COUNT(links); k++) assert_int_equal(far_bye(links[k]), BYE_BANNED);
        assert_true(far_is_up(other) && swarm_counters(wire.swarm)->bans == i + 1);
    }
}

static void short_links_have_the_shares_of_an_address_and_a_group(void **state)
{
    static const struct {
        const char *network;
        int hosts, admitted;
    } cases[] = {
        {"12.1.0", 1, 4}, {"12.1.0", 17, 16}, {"10.1.0", 1, 4}, {"10.1.0", 17, 17}, {"127.0.0", 1, 17}};
    char address[32];
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        reopen_with((struct swarm_options){.port = 0});
        for (int n = 0; n < 17; n++) {
            (void)snprintf(address, sizeof address, "%s.%d", cases[i].network, 1 + n % cases[i].hosts);
            assert_int_equal(far_bye(accept_short(far_new(address))) < 0, n < cases[i].admitted);
        }
        assert_int_equal(far_bye(accept_short(far_with_role(address, ROLE_STORAGE))), -1);
    }
}

static void a_used_rate_follows_the_address_of_a_stranger_and_the_key_of_a_node(void **state)
{
    static const struct {
        const char *first, *second;
        enum peer_role role;
        bool outbound, inherited;
    } cases[] = {{"12.0.0.1", "12.0.0.1", ROLE_NONE, false, true},
                 {"12.0.0.1", "12.0.0.2", ROLE_NONE, false, false},
                 {"12.0.0.1", "12.0.0.2", ROLE_STORAGE, false, true},
                 {"12.0.0.1", "12.0.0.1", ROLE_NONE, true, false},
                 {"127.0.0.1", "127.0.0.1", ROLE_NONE, false, false}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        reopen_with((struct swarm_options){.port = 0});
        struct far *first = far_accept(far_with_role(cases[i].first, cases[i].role)),
                   *second = with_key_of(first, cases[i].second);
        for (int n = 0; n < 8; n++) far_tell(first, UPLOAD, BODY(FILL(0, 512 * (size_t)KIB)));
        far_hang_up(first);
        (cases[i].outbound ? far_dial : far_accept)(second);
        assert_status(far_ask(second, NEWS, BODY(FILL(0, 100))), cases[i].inherited ? SWARM_BUSY : SWARM_OK);
    }
}

static void a_frame_must_continue_its_message(void **state)
{
    (void)state;
    static const uint8_t cases[][4] = {/* kind, flags, request, valid */
                                       {UPLOAD, 8, 5, true},  {HISTORY, 8, 5, false}, {UPLOAD, 8, 4, false},
                                       {UPLOAD, 8, 6, false}, {UPLOAD, 10, 5, false}, {NEWS, 12, 5, false},
                                       {NEWS, 2, 0, false}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct far *far = far_stranger();
        swarm_input(far->peer, BODY(U16(16384), U8(UPLOAD), U8(9), U32(5), FILL(0, 16384), U16(0),
                                    BYTES(cases[i], 2), U32(cases[i][2])));
        assert_int_equal(far_bye(far), cases[i][3] ? -1 : BYE_MALFORMED);
    }
    struct far *far = far_knock(far_new(NULL));
    far_write(far, KIND_HELLO, true, 1, BODY(U8(0)));
    assert_int_equal(far_bye(far), BYE_INVALID_HANDSHAKE);
    assert_string_equal(hello_decode(BODY(U16(1), FILL(0, 64)), &far->hello), "HELLO is truncated");
}

static void a_message_may_outlive_its_request_or_protocol(void **state)
{
    (void)state;
    struct far *far = far_dialled();
    assert_true(swarm_request(far->peer, NEWS, NO_BODY, 1000, 0));
    const uint32_t request = far_next(far, NEWS)->request;
    far_write(far, KIND_PING, true, request, BODY(U8(SWARM_OK)));
    swarm_input(far->peer, BODY(U16(1), U8(NEWS), U8(2), U32(request)));
    wire_pass(1000);
    swarm_input(far->peer, BODY(U8(SWARM_OK), U16(1), U8(UPLOAD), U8(8), U32(5)));
    assert_true(heard.responses == 1 && heard.response.status == SWARM_TIMEOUT);
    swarm_remove(wire.swarm, &talk);
    swarm_input(far->peer, BODY(U8(0)));
    assert_status(far_response(far, 5), SWARM_UNSUPPORTED);
    assert_null(swarm_state(far->peer, &talk));
}

static void a_late_protocol_does_not_hear_of_short_links(void **state)
{
    (void)state;
    static const struct swarm_kind too_long[] = {{0xe0, LANE_BULK, 9000, 0, true}, {.kind = 0}};
    swarm_remove(wire.swarm, &talk);
    accept_short(far_new(NULL));
    assert_false(swarm_add(wire.swarm, &talk, &heard, NULL) || heard.ups);
    assert_int_equal(swarm_add(wire.swarm, &(struct swarm_protocol){.kinds = too_long}, NULL, NULL),
                     DSDN_E_USAGE);
}

static void bye_waits_for_room_and_is_not_sent_on_an_unanswered_dial(void **state)
{
    (void)state;
    uint8_t frame[11];
    struct far *far = far_dialled();
    swarm_disconnect(far->peer, BYE_SHUTDOWN, "ab");
    assert_true(!swarm_output(far->peer, frame, 10) && swarm_output(far->peer, frame, 11) == 11);
    assert_true(swarm_dial(wire.swarm, &far->address, NULL));
    far = wire_next_dial();
    swarm_disconnect(far->peer, BYE_SHUTDOWN, "");
    swarm_connected(far->peer, far->key);
    wire_tick();
    assert_true(!far->peer && !far->first);
}

static void a_false_coordinator_is_named_in_the_ban(void **state)
{
    (void)state;
    struct far *far = far_new(NULL);
    far->hello.role = ROLE_COORDINATOR;
    far_accept(far);
    wire_pass(61000);
    assert_non_null(strstr(wire.ban, "claims to be a coordinator"));
}

static void texts_and_names_stay_within_their_bounds(void **state)
{
    char text[4];
    (void)state;
    assert_string_equal(peer_role_name(ROLE_CNT), "none");
    assert_string_equal(bye_reason_name(BYE_REASON_CNT), bye_reason_name(BYE_SHUTDOWN));
    peer_text(BODY(TEXT("abcd")), text, sizeof text);
    assert_string_equal(text, "abc");
}

static void *refuse_dial(void *self, struct swarm_peer *peer, const char **why)
{
    (void)self, (void)peer;
    *why = "no route";
    return NULL;
}

static const char *explain_dial(void *self, void *link)
{
    (void)self;
    return link ? "no TLS" : NULL;
}

static void a_failed_dial_has_the_reason_of_the_transport(void **state)
{
    (void)state;
    wire.swarm->transport.explain = explain_dial;
    for (int at_once = 0; at_once < 2; at_once++, wire.swarm->transport.dial = refuse_dial) {
        assert_true(swarm_dial(wire.swarm, &far_new(NULL)->address, NULL));
        wire_pass(at_once ? 0 : 5000);
        assert_string_equal(swarm_ended(wire.swarm, 0)->text, at_once ? "no route" : "no TLS");
        assert_int_equal(swarm_ended(wire.swarm, 0)->reason, BYE_UNREACHABLE);
    }
}

static void a_swarm_takes_24_protocols_whose_callbacks_are_optional(void **state)
{
    static const struct swarm_kind longest[] = {{0xe0, LANE_BULK, 128, 0, true}, {.kind = 0}};
    static const struct swarm_protocol more[23] = {{.kinds = longest}};
    struct far *far = far_dialled();
    (void)state;
    for (int i = 0; i < 23; i++)
        assert_int_equal(swarm_add(wire.swarm, &more[i], NULL, NULL), i < 22 ? 0 : DSDN_E_USAGE);
    link_of(far->peer)->last_number = UINT32_MAX; /* the next number is not 0 */
    assert_true(swarm_request(far->peer, 0xe0, NO_BODY, 1000, 0));
    far_answer(far, far_next(far, 0xe0), SWARM_BUSY, BODY(U32(1)));
    assert_true(far_is_up(far) && !link_of(far->peer)->request_cnt);
}

static void history_is_served_only_for_requests_of_open_links(void **state)
{
    (void)state;
    reopen_with((struct swarm_options){.serve_mbit = 1});
    struct far *far = far_stranger();
    far_tell(far, HISTORY, NO_BODY);
    assert_false(heard.messages || wire.swarm->waiting_cnt);
    heard.history_len = 250000;
    assert_true(far_ask(far, HISTORY, NO_BODY) && !far_ask(far, HISTORY, NO_BODY));
    struct far *other = far_stranger();
    swarm_disconnect(far->peer, BYE_SHUTDOWN, "");
    swarm_set_time(wire.swarm, wire.now_ms + 1000, 0);
    assert_true(far_ask(other, HISTORY, NO_BODY) && heard.messages == 2);
}

static void an_unfinished_response_keeps_its_memory_and_its_kind(void **state)
{
    struct far *asked = far_dialled(), *other = far_stranger();
    (void)state;
    assert_true(swarm_request(asked->peer, HISTORY, NO_BODY, 1000, 0));
    const uint32_t request = far_next(asked, HISTORY)->request;
    wire.swarm->unfinished = (32 << 20) - 1;
    swarm_input(asked->peer, BODY(U16(16384), U8(HISTORY), U8(11), U32(request), FILL(0, 16384)));
    wire_pass(1);
    swarm_input(other->peer, BODY(U16(9), U8(UPLOAD), U8(8), U32(0), U8(0)));
    assert_true(far_is_up(other));
    swarm_input(other->peer, BODY(U8(0)));
    assert_true(far_is_up(asked) && far_bye(other) == BYE_TIMEOUT);
    swarm_input(asked->peer, BODY(U16(0), U8(HISTORY), U8(8), U32(request)));
    assert_int_equal(far_bye(asked), BYE_MALFORMED);
}

static void strangers_alone_are_evicted_while_they_have_over_a_quarter(void **state)
{
    (void)state;
    for (uint32_t places = 3; places <= 4; places++) {
        reopen_with((struct swarm_options){.inbound_max = places});
        const struct far *stranger = far_accept(far_new("127.0.0.1"));
        for (uint32_t i = 0; i < places; i++) far_accept(far_with_role("127.0.0.1", ROLE_STORAGE));
        assert_int_equal(far_is_up(stranger), places == 4);
    }
}

static void a_pause_does_not_stall_a_queue_and_choices_depend_on_the_secret(void **state)
{
    const uint64_t drawn = swarm_random(wire.swarm, UINT64_MAX);
    (void)state;
    reopen_with((struct swarm_options){.secret[15] = 1});
    assert_true(swarm_random(wire.swarm, UINT64_MAX) != drawn && !swarm_random(wire.swarm, 0));
    struct far *far = far_dialled();
    assert_true(swarm_send(far->peer, NEWS, NO_BODY));
    wire.now_ms += 100000;
    wire_pass(0);
    assert_true(far_is_up(far));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(hello_has_the_documented_bytes),
        TEST(a_hello_that_breaks_a_rule_is_refused),
        TEST(bye_follows_what_is_queued_and_the_link_lingers_for_two_seconds),
        TEST(the_reason_of_a_peer_is_recorded),
        TEST(the_last_256_ends_are_remembered),
        TEST(responses_are_read),
        TEST(a_response_needs_the_kind_and_number_of_an_open_request),
        TEST(our_own_pause_does_not_count_against_a_peer),
        TEST(a_removed_protocol_leaves_nothing_behind),
        TEST(a_dial_gets_five_seconds_unless_told_otherwise),
        TEST(a_silent_link_is_pinged_every_15_seconds_and_ends_after_a_minute),
        TEST(a_busy_link_is_measured_every_five_minutes),
        TEST(a_link_that_takes_nothing_for_30_seconds_ends),
        TEST(a_congested_link_still_takes_announcements_and_refuses_bulk_requests),
        TEST(responses_that_pile_up_beyond_2_mib_end_the_link),
        TEST(a_link_may_send_1000_messages_or_4_mib_at_once),
        TEST(strangers_and_registered_peers_each_have_a_budget_for_history),
        TEST(a_role_is_claimed_for_15_seconds_after_the_log_confirmed_it),
        TEST(a_false_claim_is_banned_after_a_minute_without_a_break),
        TEST(the_class_comes_from_the_log_unless_the_state_is_stale),
        TEST(links_are_counted_and_short_ones_left_out),
        TEST(a_probe_ends_without_hello_and_needs_the_right_key),
        TEST(within_ten_seconds_the_link_that_the_lower_key_dialled_stays),
        TEST(a_full_address_may_replace_its_links_and_a_validator_has_four_of_its_own),
        TEST(validators_and_coordinators_are_never_evicted_and_dials_need_no_place),
        TEST(the_youngest_is_evicted_unless_it_is_fast_or_useful),
        TEST(short_links_of_strangers_give_way_first),
        TEST(a_ban_spares_private_addresses_and_registered_neighbours),
        TEST(a_ban_lasts_a_day_or_until_10000_more),
        TEST(a_ban_ends_every_link_to_the_key),
        TEST(short_links_have_the_shares_of_an_address_and_a_group),
        TEST(a_used_rate_follows_the_address_of_a_stranger_and_the_key_of_a_node),
        TEST(a_frame_must_continue_its_message),
        TEST(a_message_may_outlive_its_request_or_protocol),
        TEST(a_late_protocol_does_not_hear_of_short_links),
        TEST(bye_waits_for_room_and_is_not_sent_on_an_unanswered_dial),
        TEST(a_false_coordinator_is_named_in_the_ban),
        TEST(texts_and_names_stay_within_their_bounds),
        TEST(a_failed_dial_has_the_reason_of_the_transport),
        TEST(a_swarm_takes_24_protocols_whose_callbacks_are_optional),
        TEST(history_is_served_only_for_requests_of_open_links),
        TEST(an_unfinished_response_keeps_its_memory_and_its_kind),
        TEST(strangers_alone_are_evicted_while_they_have_over_a_quarter),
        TEST(a_pause_does_not_stall_a_queue_and_choices_depend_on_the_secret),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
