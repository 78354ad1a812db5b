#include "products/phantom/signer/server.h"

#include "net/clock.h"
#include "net/service.h"
#include "products/phantom/rules/profile.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum { CALLERS_MAX = 32, SEND_MS = 1000, POLL_MS = 500 };

/* ---- requests ---- */

int phantom_signer_find_shard(const struct phantom_signer_service *service, const json_t *request,
                              const uint8_t genesis[32], uint32_t *shard, struct dsdn_error *error)
{
    *shard = PHANTOM_HUB;
    if (dsdn_equal32(genesis, service->network)) return 0;
    const json_t *hex = json_object_get(request, "shard_genesis");
    size_t len = json_string_length(hex) / 2;
    uint8_t bytes[PHANTOM_SHARD_GENESIS_MAX];
    struct dsdn_genesis decoded;
    struct phantom_row_profile profile;
    if (len <= sizeof bytes && dsdn_json_hex(hex, bytes, len) &&
        !dsdn_genesis_decode(&decoded, bytes, len, NULL)) {
        if (dsdn_equal32(decoded.hash, genesis) && !phantom_profile_decode(&decoded.event, &profile, NULL) &&
            dsdn_equal32(profile.hub, service->network))
            *shard = (uint32_t)profile.shard;
        dsdn_genesis_free(&decoded);
    }
    return *shard != PHANTOM_HUB ? 0
                                 : dsdn_fail(error, DSDN_E_WRONG_GENESIS,
                                             "this is for another network than the signer's (--genesis)");
}

static int dispatch(struct phantom_signer_service *service, const struct phantom_signer_call *call,
                    struct dsdn_error *error)
{
    struct phantom_fields f = {"invalid request", error, 0};
    uint32_t version = phantom_field_number(&f, call->request, "version", UINT32_MAX);
    if (!f.rc && version != PHANTOM_SIGNER_VERSION)
        return dsdn_fail(error, DSDN_E_FORMAT, "this signer supports only version %u of the protocol",
                         PHANTOM_SIGNER_VERSION);
    const char *name = phantom_field_string(&f, call->request, "method");
    if (f.rc) return f.rc;
    const struct phantom_signer_method *method = service->methods;
    while (method->name && strcmp(method->name, name) != 0) method++;
    if (!method->name)
        return dsdn_fail(error, DSDN_E_FORMAT, "this is the signer of %s, which has no method \"%.40s\"",
                         service->holder, name);
    phantom_fields_only(&f, call->request, "request", method->members);
    return f.rc ? f.rc : method->answer(service, call, error);
}

void phantom_signer_answer(struct phantom_signer_service *service, struct dsdn_view request, int fd,
                           struct dsdn_text *response)
{
    struct dsdn_json_document document;
    struct dsdn_error error = DSDN_ERROR_INIT;
    dsdn_text_clear(response);
    dsdn_text_open(response, '{');
    int rc = dsdn_json_load(&document, request.bytes, request.len, &error);
    if (!rc) {
        rc = dispatch(service, &(struct phantom_signer_call){document.root, response, fd}, &error);
        dsdn_json_unload(&document);
    }
    if (rc) {
        dsdn_line(&service->lines, DSDN_WARN, "signer", "refused: %s", error.message);
        dsdn_text_clear(response);
        dsdn_text_open(response, '{');
        dsdn_text_member_string(response, "error", phantom_wire_error_name(rc));
        dsdn_text_member_string(response, "message", error.message);
    }
    dsdn_text_close(response, '}');
    dsdn_text_line(response);
}

/* ---- connections ---- */

struct caller {
    struct phantom_wire wire;
    uint64_t active_ms; /* 0: the place is free */
};

static volatile sig_atomic_t stopped;

static void stop(int signal_number)
{
    stopped = signal_number;
}

static void remove_if_stale(const struct sockaddr_un *address)
{
    struct stat file;
    struct phantom_wire wire = {0};
    if (lstat(address->sun_path, &file) == 0 && S_ISSOCK(file.st_mode) &&
        phantom_wire_connect(&wire, address) == ECONNREFUSED)
        (void)unlink(address->sun_path);
    phantom_wire_close(&wire);
}

static int open_listener(const char *path, int *listener, struct dsdn_error *error)
{
    struct sockaddr_un address;
    int rc = phantom_wire_address(path, &address, error);
    if (rc) return rc;
    remove_if_stale(&address);
    *listener = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (*listener < 0) return dsdn_fail_errno(error, errno, "cannot create a socket");
    mode_t mask = umask(0177);
    if (bind(*listener, (const struct sockaddr *)&address, sizeof address) != 0 ||
        listen(*listener, CALLERS_MAX) != 0) {
        rc = dsdn_fail_errno(error, errno, "cannot listen on %s", path);
        (void)close(*listener);
    }
    (void)umask(mask);
    return rc;
}

/* A broken tunnel leaves its connection open, so the idlest one makes room. */
static void admit(int listener, struct caller callers[CALLERS_MAX])
{
    int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0) return;
    struct caller *idlest = callers;
    for (size_t i = 1; i < CALLERS_MAX; i++)
        if (callers[i].active_ms < idlest->active_ms) idlest = &callers[i];
    phantom_wire_close(&idlest->wire);
    phantom_wire_adopt(&idlest->wire, fd);
    idlest->active_ms = clock_ticks();
}

static bool has_hung_up(const struct phantom_wire *wire)
{
    return poll(&(struct pollfd){.fd = wire->fd}, 1, 0) > 0;
}

/* Answers at most one request.  False: the connection is over. */
static bool attend(struct phantom_signer_service *service, struct phantom_wire *wire)
{
    struct dsdn_view request = {0};
    struct dsdn_text response;
    int failure = phantom_wire_receive(wire, 0, &request);
    if (failure || has_hung_up(wire)) return failure == ETIMEDOUT;
    dsdn_text_init(&response, PHANTOM_SIGNER_LINE_MAX, 0);
    phantom_signer_answer(service, request, wire->fd, &response);
    failure = phantom_wire_send(wire, &response, clock_ticks() + SEND_MS);
    dsdn_text_free(&response);
    return !failure;
}

static int turn(struct phantom_signer_service *service, int listener, struct caller callers[CALLERS_MAX],
                struct dsdn_error *error)
{
    struct pollfd fds[CALLERS_MAX + 1] = {[CALLERS_MAX] = {.fd = listener, .events = POLLIN}};
    bool has_work = false;
    for (size_t i = 0; i < CALLERS_MAX; i++) {
        fds[i] = (struct pollfd){.fd = callers[i].wire.open ? callers[i].wire.fd : -1, .events = POLLIN};
        has_work |= phantom_wire_has_line(&callers[i].wire);
    }
    if (poll(fds, CALLERS_MAX + 1, has_work ? 0 : POLL_MS) < 0)
        return errno == EINTR ? 0 : dsdn_fail_errno(error, errno, "cannot wait for requests");
    for (size_t i = 0; i < CALLERS_MAX && !stopped; i++) {
        if (!fds[i].revents && !phantom_wire_has_line(&callers[i].wire)) continue;
        if (!attend(service, &callers[i].wire)) phantom_wire_close(&callers[i].wire);
        callers[i].active_ms = callers[i].wire.open ? clock_ticks() : 0;
    }
    if (fds[CALLERS_MAX].revents) admit(listener, callers);
    return 0;
}

int phantom_signer_serve(struct phantom_signer_service *service, const char *path, struct dsdn_error *error)
{
    struct caller callers[CALLERS_MAX] = {0};
    char network[65];
    int listener = -1, rc = open_listener(path, &listener, error);
    if (rc) return rc;
    (void)signal(SIGINT, stop);
    (void)signal(SIGTERM, stop);
    dsdn_hex_encode(service->network, 32, network);
    dsdn_line(&service->lines, DSDN_INFO, "signer", "listening on %s for %s of network %s", path,
              service->holder, network);
    dsdn_service_tell("READY=1");
    while (!rc && !stopped) rc = turn(service, listener, callers, error);
    for (size_t i = 0; i < CALLERS_MAX; i++) phantom_wire_close(&callers[i].wire);
    (void)unlink(path);
    (void)close(listener);
    return rc;
}
