/* guest_rig.h: plays the node for a real dsdn-guest in the sandbox, on the image of image_rig.h. */
#ifndef DSDN_TESTS_GUEST_RIG_H
#define DSDN_TESTS_GUEST_RIG_H

#include "products/compute/guest/streams.h"
#include "log/store/system/remove_tree.h"
#include "net/mux/join.h"
#include "tests/support/image_rig.h"
#include "tests/support/skip.h"

#include <fcntl.h>
#include <poll.h>

#define FOREVER      " sleep 200000"
#define RECORD(name) DSDN_GUEST_RECORD_##name
#define OPEN(kind)   mux_open(mux, DSDN_GUEST_STREAM_##kind, NULL, 0)

enum { PATIENCE_MS = 120000, HEAD = DSDN_GUEST_RECORD_HEAD };

static struct mux *mux;
static uint8_t record[HEAD + DSDN_GUEST_RECORD_MAX + 1], *const body = record + HEAD;
static size_t body_len;
static char text[8192]; /* a transcript of the records that came */
static uint8_t saved[5 << 20];
static size_t saved_len;
static struct path disk;
static uint32_t data_mb; /* 0: /data is in memory */

static const char *second_variable;
static bool tunnels; /* outbound streams begin with CONNECT */
static unsigned outbound_cnt;

/* Each host sends its own name and port, except that port 9 is refused. */
static inline void on_tunnel(void *self, struct mux_stream *s)
{
    char request[1024] = "", target[300], reply[400];
    const uint8_t *bytes;
    size_t len = mux_peek(s, &bytes);
    (void)self;
    assert_true(len < sizeof request);
    if (!len || !strstr(memcpy(request, bytes, len), "\r\n\r\n")) return;
    assert_int_equal(sscanf(request, "CONNECT %299s HTTP/1.1", target), 1);
    mux_consume(s, len);
    (void)snprintf(reply, sizeof reply, "HTTP/1.1 %s\r\n\r\n%s;",
                   strcmp(strrchr(target, ':'), ":9") == 0 ? "403 Forbidden" : "200 OK", target);
    mux_write(s, reply, strlen(reply));
    mux_close(s);
}

static inline void on_outbound(void *self, struct mux_stream *s, uint8_t kind, const uint8_t *head,
                               size_t head_len)
{
    (void)self, (void)head, (void)head_len;
    assert_int_equal(kind, DSDN_GUEST_STREAM_OUTBOUND);
    outbound_cnt++;
    if (tunnels) {
        mux_watch(s, on_tunnel, NULL);
        on_tunnel(NULL, s);
        return;
    }
    mux_write(s, "proxy;", 6);
    mux_close(s);
}

static inline void boot_with(const char *variable, const char *command)
{
    struct dsdn_run_spec spec = spec_of(command);
    spec.service = true;
    const char *variables[] = {variable, second_variable};
    spec.environment = variables;
    spec.environment_cnt = !variable ? 0 : second_variable ? 2 : 1;
    tunnels = false;
    spec.disk = data_mb ? disk.text : NULL;
    spec.data_mb = data_mb;
    if (data_mb && access("/dev/fuse", R_OK | W_OK) != 0) skip_without("/dev/fuse");
    start(spec);
    mux_free(mux, MUX_LOST, "");
    mux = mux_new(&(struct mux_options){.initiator = true, .accept = on_outbound});
}

static inline void boot(const char *command)
{
    boot_with(NULL, command);
}

static inline void turn(void)
{
    struct pollfd channel = {dsdn_run_channel(run), mux_output(mux, NULL) ? POLLIN | POLLOUT : POLLIN, 0};
    if (poll(&channel, 1, PATIENCE_MS) != 1) fail_msg("the guest is silent after: %s", text);
    assert_null(mux_send(mux, channel.fd));
    assert_null(mux_receive(mux, channel.fd));
}

static inline void write_bytes(struct mux_stream *s, const void *bytes, size_t len)
{
    for (size_t at = 0; (at += mux_write(s, (const char *)bytes + at, len - at)) < len && !mux_is_closed(s);)
        turn();
}

static inline bool read_bytes(struct mux_stream *s, uint8_t *to, size_t len)
{
    for (size_t at = 0; (at += mux_read(s, to + at, len - at)) < len; turn())
        if (mux_at_end(s)) return false;
    return true;
}

static inline void tell(struct mux_stream *s, uint8_t type, const void *bytes, size_t len)
{
    uint8_t head[HEAD] = {type};
    dsdn_store32(head + 1, (uint32_t)len);
    write_bytes(s, head, sizeof head);
    write_bytes(s, bytes, len);
}

#define NOTE(...) (void)snprintf(text + strlen(text), sizeof text - strlen(text), __VA_ARGS__)

static inline void transcribe(int type)
{
    const char *words = (const char *)body;
    if (type == RECORD(OUTPUT)) NOTE("%.999s", words);
    if (type == RECORD(ERROR)) NOTE("!%.999s", words);
    if (type == RECORD(STARTED)) NOTE("[started]");
    if (type == RECORD(LISTENING)) NOTE("[port %u]", dsdn_load32(body));
    if (type == RECORD(EXITED)) NOTE("[exit %u]", dsdn_load32(body + 4));
    if (type == RECORD(DELETED)) NOTE(" -%.99s", words);
    if (type == RECORD(ENTRY)) NOTE(" %.99s:%u", words + sizeof(struct dsdn_guest_entry), dsdn_load32(body));
    if (type == RECORD(BLOCK)) NOTE("#%u", dsdn_load32(body));
}

/* Returns the type of the next record, or 0 at the end. */
static inline int next(struct mux_stream *s)
{
    if (!read_bytes(s, record, HEAD)) return 0;
    body_len = dsdn_load32(record + 1);
    assert_true(body_len <= DSDN_GUEST_RECORD_MAX && read_bytes(s, body, body_len));
    body[body_len] = 0;
    transcribe(record[0]);
    return record[0];
}

static inline void await(struct mux_stream *s, const char *part)
{
    while (!strstr(text, part))
        if (!next(s)) fail_msg("no \"%s\" in: %s (%s)", part, text, mux_reason(s));
}

static inline const char *finish(struct mux_stream *s)
{
    while (next(s)) continue;
    NOTE("%s", mux_reason(s));
    mux_close(s);
    return text;
}

static inline struct mux_stream *run_program(const char *variable)
{
    struct mux_stream *s = OPEN(RUN);
    *text = 0;
    tell(s, RECORD(VARIABLE), variable, strlen(variable));
    tell(s, RECORD(START), "", 0);
    return s;
}

static inline const char *stop_program(struct mux_stream *s, uint32_t grace_ms)
{
    *text = 0;
    tell(s, RECORD(STOP), &grace_ms, sizeof grace_ms);
    return finish(s);
}

static inline struct mux_stream *begin(const char *command, bool terminal)
{
    struct mux_stream *s = OPEN(EXEC);
    struct dsdn_run_spec words = spec_of(command);
    *text = 0;
    for (size_t i = 0; i < words.command_cnt; i++)
        tell(s, RECORD(ARGUMENT), words.command[i], strlen(words.command[i]));
    if (terminal) tell(s, RECORD(WINDOW), (uint16_t[]){24, 80}, 4);
    tell(s, RECORD(START), "", 0);
    return s;
}

static inline const char *execute(const char *command)
{
    return finish(begin(command, false));
}

static inline enum mux_code visit(void)
{
    uint8_t answer[4];
    struct mux_stream *s = OPEN(CONNECT);
    write_bytes(s, "ping", 4);
    mux_finish(s);
    bool answered = read_bytes(s, answer, 4) && memcmp(answer, "ping", 4) == 0 && !read_bytes(s, answer, 1);
    enum mux_code code = mux_code(s);
    assert_int_equal(answered, !code);
    mux_close(s);
    return code;
}

static inline const char *save(uint8_t how, bool acknowledge)
{
    struct mux_stream *s = OPEN(SAVE);
    *text = 0;
    saved_len = 0;
    tell(s, how, "", 0);
    for (int type = 0; type != RECORD(END) && (type = next(s)); saved_len += HEAD + body_len) {
        assert_true(saved_len + sizeof record <= sizeof saved);
        memcpy(saved + saved_len, record, HEAD + body_len);
    }
    if (acknowledge)
        tell(s, RECORD(END), "", 0);
    else
        mux_reset(s, MUX_FAILED, "");
    return acknowledge ? finish(s) : text;
}

static inline const char *changes_of(const char *command)
{
    assert_string_equal(execute(command), "[exit 0]");
    return save(RECORD(START), true);
}

static inline const char *restore(const void *records, size_t len)
{
    struct mux_stream *s = OPEN(RESTORE);
    *text = 0;
    write_bytes(s, records, len);
    mux_finish(s);
    return finish(s);
}

static inline int make_disk(void **state)
{
    (void)state;
    disk = put(&scratch, "disk", NULL);
    data_mb = 16;
    return 0;
}

static inline int remove_disk(void **state)
{
    (void)state;
    dsdn_run_end(run);
    run = NULL;
    data_mb = 0;
    return dsdn_remove_tree(disk.text, NULL) || dsdn_remove_tree(sub(&scratch, "mirror").text, NULL);
}

#define ON_DISK(test) {#test " on a disk", test, make_disk, remove_disk, NULL}

#endif
