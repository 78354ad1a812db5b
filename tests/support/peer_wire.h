/* peer_wire.h: one swarm whose peers the test plays by hand, message by message, under an exact clock.  Nothing takes time on the
 * way.  Frames are written and read here as docs/formats/peers.md defines them.
 *
 *     wire_open(NULL);
 *     struct far *far = far_dialled();
 *     assert_response(far_ask(far, KIND_GENESIS, BODY(U32(0))), SWARM_NOT_FOUND, NO_BODY);
 *     wire_close(); */
#ifndef DSDN_TESTS_SUPPORT_PEER_WIRE_H
#define DSDN_TESTS_SUPPORT_PEER_WIRE_H

#include "adapters/p2p/transport.h"
#include "log/source.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define WIRE_EPOCH_MS UINT64_C(1798761600000)
#define COUNT(array)  (sizeof(array) / sizeof *(array))

/* ---- bodies ---- */

struct field {
    size_t len;
    uint64_t number;
    const void *bytes;
    bool repeats; /* every byte is `number` */
};

#define U8(value)        {.len = 1, .number = (uint64_t)(value)}
#define U16(value)       {.len = 2, .number = (uint64_t)(value)}
#define U32(value)       {.len = 4, .number = (uint64_t)(value)}
#define U64(value)       {.len = 8, .number = (uint64_t)(value)}
#define BYTES(at, cnt)   {.len = (cnt), .bytes = (at)}
#define VIEW(view)       BYTES((view).bytes, (view).len)
#define TEXT(text)       BYTES(text, strlen(text))
#define FILL(value, cnt) {.len = (cnt), .number = (uint64_t)(value), .repeats = true}
#define ADDRESS(address) BYTES((address).ip, 16), U16((address).port)

/* The fields, little-endian.  The result lives until seven more have been made. */
#define BODY(...) wire_pack((const struct field[]){__VA_ARGS__, {.len = SIZE_MAX}})
#define NO_BODY   ((struct dsdn_view){NULL, 0})

static inline struct dsdn_view wire_pack(const struct field *fields)
{
    static uint8_t buffers[8][1 << 20];
    static unsigned turn;
    uint8_t *out = buffers[turn++ % 8], number[8];
    size_t len = 0;
    for (const struct field *f = fields; f->len != SIZE_MAX; len += f++->len) {
        assert_true(len + f->len <= sizeof *buffers);
        dsdn_store64(number, f->number);
        if (f->repeats)
            memset(out + len, (int)f->number, f->len);
        else if (f->len)
            memcpy(out + len, f->bytes ? f->bytes : number, f->len);
    }
    return (struct dsdn_view){out, len};
}

/* ---- the far ends ---- */

/* What the swarm has sent.  It lives until wire_close. */
struct sent {
    struct sent *next;
    uint8_t kind, status;
    enum lane lane;
    bool response, taken;
    uint32_t request;
    struct dsdn_view body; /* without the status */
    struct dsdn_buffer bytes;
};

struct far {
    struct far *next;
    struct swarm_peer *peer; /* NULL: not connected yet, or closed */
    struct sent *first, **last, *unfinished[LANE_CNT];
    uint32_t request; /* the number of its last one */
    bool has_output, unanswered_dial;

    /* Settings. */
    uint8_t key[32];
    struct ip_port address;
    struct hello hello;
    struct standing standing; /* what the log says of its key */
    uint32_t rtt_ms;          /* 0: what the swarm measures, which is 1 */
    bool deaf;                /* it reads nothing */
    bool mute;                /* it does not answer PING */
};

static struct {
    struct swarm *swarm;
    struct far *fars, *dialling;
    uint32_t far_cnt;
    uint64_t now_ms;
    char ban[SWARM_TEXT_CAP]; /* the reason of the last one */

    /* Settings. */
    struct standing standing; /* of our own key */
    bool stale;               /* the state is not current */
} wire;

/* address NULL: a public one in a group of its own. */
static inline struct far *far_new(const char *address)
{
    char text[32];
    struct far *far = calloc(1, sizeof *far), **end = &wire.fars;
    uint32_t number = ++wire.far_cnt;
    (void)snprintf(text, sizeof text, "%u.%u.0.1", 20 + number / 256, number % 256);
    assert_true(ip_parse(address ? address : text, P2P_PORT, &far->address));
    far->last = &far->first;
    far->key[0] = 0xee;
    dsdn_store32(far->key + 1, number);
    far->hello = (struct hello){.major = 1, .genesis = {1}, .class_ = CLASS_NONE, .port = P2P_PORT};
    assert_true(ip_parse("11.0.0.1", P2P_PORT, &far->hello.seen));
    far->standing.class_ = CLASS_NONE;
    while (*end) end = &(*end)->next;
    return *end = far;
}

static inline struct standing standing_of(enum peer_role role)
{
    return (struct standing){role, role == ROLE_STORAGE ? CLASS_REGULAR : CLASS_NONE, (uint8_t)(role ? 1 << role : 0)};
}

static inline struct far *far_with_role(const char *address, enum peer_role role)
{
    struct far *far = far_new(address);
    far->standing = standing_of(role);
    return far;
}

static inline void far_write(struct far *far, uint8_t kind, bool response, uint32_t request, struct dsdn_view body)
{
    size_t at = 0;
    assert_non_null(far->peer);
    do {
        size_t len = body.len - at < 16384 ? body.len - at : 16384;
        uint8_t head[8] = {[2] = kind, [3] = (uint8_t)((at + len < body.len) | response << 1 | LANE_BULK << 2)};
        dsdn_store16(head, (uint16_t)len);
        dsdn_store32(head + 4, request);
        swarm_input(far->peer, (struct dsdn_view){head, sizeof head});
        if (len) swarm_input(far->peer, (struct dsdn_view){body.bytes + at, len});
        at += len;
    } while (at < body.len);
}

static inline void far_take_frame(struct far *far, const uint8_t *frame)
{
    enum lane lane = (enum lane)(frame[3] >> 2 & 3);
    struct sent *m = far->unfinished[lane] ? far->unfinished[lane] : calloc(1, sizeof *m);
    if (dsdn_load16(frame)) assert_int_equal(dsdn_buffer_add(&m->bytes, frame + 8, dsdn_load16(frame), NULL), 0);
    far->unfinished[lane] = frame[3] & 1 ? m : NULL;
    if (frame[3] & 1) return;
    m->kind = frame[2];
    m->lane = lane;
    m->response = frame[3] & 2;
    m->request = dsdn_load32(frame + 4);
    m->body = (struct dsdn_view){m->bytes.bytes, m->bytes.len};
    if (m->response) m->status = *m->body.bytes++, m->body.len--;
    *far->last = m;
    far->last = &m->next;
    if (m->kind != KIND_PING || m->response || far->mute) return;
    far_write(far, KIND_PING, true, m->request, (struct dsdn_view){(const uint8_t[]){SWARM_OK}, 1});
    if (far->rtt_ms) far->peer->rtt_ms = far->rtt_ms;
}

static inline void far_read(struct far *far)
{
    static uint8_t frames[4 * FRAME_MAX];
    while (far->peer && far->has_output && !far->deaf) {
        size_t len = swarm_output(far->peer, frames, sizeof frames);
        far->has_output = len;
        for (size_t at = 0; at < len; at += 8u + dsdn_load16(frames + at)) far_take_frame(far, frames + at);
    }
}

/* ---- time ---- */

static inline void wire_tick(void)
{
    swarm_tick(wire.swarm);
    for (struct far *far = wire.fars; far; far = far->next) far_read(far);
}

/* There is a tick every second, and one at the end. */
static inline void wire_pass(uint64_t ms)
{
    do {
        uint64_t step_ms = ms < 1000 ? ms : 1000;
        wire.now_ms += step_ms;
        ms -= step_ms;
        swarm_set_time(wire.swarm, wire.now_ms, WIRE_EPOCH_MS + wire.now_ms);
        wire_tick();
    } while (ms);
}

/* ---- messages ---- */

static inline void far_tell(struct far *far, uint8_t kind, struct dsdn_view body)
{
    far_write(far, kind, false, 0, body);
}

/* The response to that request; NULL: there is none yet. */
static inline const struct sent *far_response(struct far *far, uint32_t request)
{
    far_read(far);
    for (const struct sent *m = far->first; m; m = m->next)
        if (m->response && m->request == request) return m;
    return NULL;
}

static inline const struct sent *far_ask(struct far *far, uint8_t kind, struct dsdn_view body)
{
    far_write(far, kind, false, ++far->request, body);
    return far_response(far, far->request);
}

static inline void far_answer(struct far *far, const struct sent *request, enum swarm_status status, struct dsdn_view body)
{
    assert_non_null(request);
    far_write(far, request->kind, true, request->request, BODY(U8(status), VIEW(body)));
}

/* The next notification or request of that kind; NULL: there is none. */
static inline const struct sent *far_next(struct far *far, uint8_t kind)
{
    far_read(far);
    for (struct sent *m = far->first; m; m = m->next) {
        if (m->taken || m->response || m->kind != kind) continue;
        m->taken = true;
        return m;
    }
    return NULL;
}

/* Takes all of them. */
static inline uint32_t far_count(struct far *far, uint8_t kind)
{
    uint32_t cnt = 0;
    far_read(far);
    for (struct sent *m = far->first; m; m = m->next) {
        if (m->taken || m->response || m->kind != kind) continue;
        m->taken = true;
        cnt++;
    }
    return cnt;
}

static inline bool has_body(const struct sent *m, struct dsdn_view body)
{
    return m && m->body.len == body.len && (!body.len || memcmp(m->body.bytes, body.bytes, body.len) == 0);
}

static inline bool has_status(const struct sent *m, enum swarm_status status)
{
    return m && m->status == status;
}

#define assert_body(message, body) assert_true(has_body(message, body))
#define assert_status(message, status) assert_true(has_status(message, status))
#define assert_response(message, status, body)                                                               \
    do {                                                                                                     \
        const struct sent *response_ = (message);                                                            \
        assert_status(response_, status);                                                                    \
        assert_body(response_, body);                                                                        \
    } while (0)

/* The next message of that kind comes after exactly so long.  The caller takes it. */
#define assert_due_in(far, kind, ms)                                                                         \
    do {                                                                                                     \
        wire_pass((ms) - 1);                                                                                 \
        assert_null(far_next(far, kind));                                                                    \
        wire_pass(1);                                                                                        \
    } while (0)

/* ---- links ---- */

static inline bool far_is_up(const struct far *far)
{
    return far->peer && swarm_find_id(wire.swarm, far->peer->id);
}

static inline bool far_is_banned(const struct far *far)
{
    return swarm_is_banned(wire.swarm, far->key, NULL);
}

/* The reason in the BYE that it has received; -1: none. */
static inline int far_bye(struct far *far)
{
    far_read(far);
    for (const struct sent *m = far->first; m; m = m->next)
        if (m->kind == KIND_BYE) return m->body.bytes[0];
    return -1;
}

static inline void far_greet(struct far *far)
{
    uint8_t bytes[HELLO_MAX];
    far_tell(far, KIND_HELLO, (struct dsdn_view){bytes, hello_encode(&far->hello, bytes)});
}

/* It connects to us and sends nothing yet. */
static inline struct far *far_knock(struct far *far)
{
    far->peer = swarm_accept(wire.swarm, far, far->key, &far->address);
    return far;
}

static inline struct far *far_accept(struct far *far)
{
    far_greet(far_knock(far));
    wire_tick();
    return far;
}

/* It takes a dial. */
static inline struct far *far_pick_up(struct far *far)
{
    far->unanswered_dial = false;
    swarm_connected(far->peer, far->key);
    far_greet(far);
    wire_tick();
    return far;
}

static inline struct far *far_dial(struct far *far)
{
    wire.dialling = far;
    assert_true(swarm_dial(wire.swarm, &far->address, NULL));
    return far_pick_up(far);
}

static inline struct far *far_dialled(void)
{
    return far_dial(far_new(NULL));
}

static inline struct far *far_stranger(void)
{
    return far_accept(far_new(NULL));
}

static inline void far_hang_up(struct far *far)
{
    swarm_closed(far->peer, "the peer closed the connection");
    wire_tick();
}

/* The next dial that a protocol has begun, with the address and the key that it named; NULL: none. */
static inline struct far *wire_next_dial(void)
{
    struct far *far = wire.fars;
    while (far && !far->unanswered_dial) far = far->next;
    if (far) far->unanswered_dial = false;
    return far;
}

/* ---- the swarm ---- */

static inline void *wire_dial(void *self, struct swarm_peer *peer, const char **why)
{
    struct far *far = wire.dialling ? wire.dialling : far_new(NULL);
    (void)self, (void)why;
    wire.dialling = NULL;
    far->peer = peer;
    far->address = peer->address;
    far->unanswered_dial = true;
    if (!dsdn_zero32(peer->key)) memcpy(far->key, peer->key, 32);
    return far;
}

static inline void wire_flush(void *self, void *link)
{
    (void)self;
    ((struct far *)link)->has_output = true;
}

static inline void wire_close_link(void *self, void *link)
{
    (void)self;
    ((struct far *)link)->peer = NULL;
}

static inline bool wire_standing(void *self, const uint8_t key[32], struct standing *out)
{
    const struct far *far = wire.fars;
    (void)self;
    while (far && !dsdn_equal32(far->key, key)) far = far->next;
    if (dsdn_equal32(key, swarm_options(wire.swarm)->key))
        *out = wire.standing;
    else if (far)
        *out = far->standing;
    return !wire.stale;
}

static inline void wire_banned(void *self, const struct swarm_peer *peer, const char *why)
{
    (void)self, (void)peer;
    (void)snprintf(wire.ban, sizeof wire.ban, "%s", why);
}

/* options may be NULL.  A key of zero becomes one that is lower than those of the far ends. */
static inline void wire_open(const struct swarm_options *options)
{
    static const struct swarm_transport transport = {.dial = wire_dial, .flush = wire_flush, .close = wire_close_link};
    struct swarm_options o = options ? *options : (struct swarm_options){.port = P2P_PORT};
    memset(&wire, 0, sizeof wire);
    wire.now_ms = 1000000;
    wire.standing = standing_of(ROLE_NONE);
    if (dsdn_zero32(o.key)) o.key[0] = 0x77;
    o.genesis[0] = 1;
    o.standing = wire_standing;
    o.banned = wire_banned;
    assert_int_equal(swarm_new(&o, &transport, wire.now_ms, WIRE_EPOCH_MS + wire.now_ms, &wire.swarm, NULL), 0);
}

static inline void sent_free(struct sent *m)
{
    if (m) dsdn_buffer_free(&m->bytes);
    free(m);
}

static inline void wire_close(void)
{
    swarm_free(wire.swarm);
    for (struct far *far; (far = wire.fars); free(far)) {
        wire.fars = far->next;
        for (struct sent *m; (m = far->first); sent_free(m)) far->first = m->next;
        for (int lane = 0; lane < LANE_CNT; lane++) sent_free(far->unfinished[lane]);
    }
}

#endif
