#include "tests/simulator/platform/s3.h"

#include "products/storage/client/buckets/space.h"
#include "log/key_file.h"
#include "net/clock.h"
#include "products/storage/remote/s3_directory.h"
#include "products/storage/files/format/format.h"
#include "products/storage/formats/s3/sigv4.h"
#include "tests/simulator/platform/private.h"

#include <stdio.h>
#include <sys/stat.h>

#define S3_PORT ":45875"
enum { TARGET_MAX = 2048, VALID_S = 3600 };

static const struct s3_key access_key = {.id = "DSDNSIMULATEDCLIENT0",
                                         .secret = "simulated-secret-of-forty-characters-000",
                                         .name = "client",
                                         .scope = {.buckets = "*", .write = true}};

int action_fund_space(struct dsdn *client, void *, struct dsdn_error *error)
{
    struct client_space *space = NULL;
    int rc = client_space_open(client, &(struct client_space_options){}, &space, error);
    if (!rc)
        rc = client_space_fund(
            space, &(struct space_need){.bytes = UINT64_C(1) << 30, .files = 10000, .copies = 3}, error);
    client_space_close(space);
    return rc;
}

static int write_keys(void *gateway, struct dsdn_error *error)
{
    const struct s3_gateway *g = gateway;
    char path[64];
    (void)snprintf(path, sizeof path, "%s/" S3_FILE_SPACE_KEY, g->data);
    SIM_CHECK(!mkdir(g->data, 0700), "cannot create %s", g->data);
    int rc = dsdn_key_file_write(path, &g->space, error);
    return rc ? rc : s3_directory_change_keys(g->data, &access_key, NULL, error);
}

struct s3_gateway *s3_gateway_new(const struct user *owner, const char *name)
{
    struct s3_gateway *g = sim_alloc(sizeof *g);
    struct dsdn_error error = DSDN_ERROR_INIT;
    g->machine = machine_new("%s", name);
    (void)snprintf(g->data, sizeof g->data, "%s/data", g->machine->name);
    bucket_space_key(&owner->key, 0, &g->space);
    g->options =
        (struct s3_daemon_options){.host = {.data = g->data,
                                            .genesis = GENESIS_FILE,
                                            .da = CELESTIA_URL,
                                            .coordinator = network.coordinator->url,
                                            .log_format = "text",
                                            .keep_log_days = KEEP_LOG_UNSET,
                                            .poll_ms = 1000},
                                   .listen = "0.0.0.0" S3_PORT,
                                   .proxy = true,
                                   .defaults = {.enc = DSDN_FILE_AES, .keep_ms = BUCKET_KEEP_DEFAULT},
                                   .copies = 3,
                                   .cache_mib = 1024,
                                   .public_gib = 100,
                                   .flush_timeout_s = 60};
    SIM_CHECK(!process_run(g->machine, write_keys, g, &error), "cannot give %s its keys: %s", name,
              error.message);
    return g;
}

static int run_gateway(void *gateway, struct dsdn_error *error)
{
    return s3_daemon_run(&((struct s3_gateway *)gateway)->options, error);
}

void s3_gateway_start(struct s3_gateway *g)
{
    g->process = process_start(g->machine, run_gateway, g);
}

struct waiter {
    struct process *process;
    bool has_ended;
};

static void on_ended(struct call *call)
{
    struct waiter *w = call->client;
    w->has_ended = true;
    process_notify(w->process);
}

unsigned s3_request(const struct s3_gateway *g, const char *method, const char *path, struct dsdn_view body,
                    struct dsdn_buffer *response)
{
    struct waiter waiter = {.process = current};
    struct dsdn_text address;
    char host[32];
    (void)snprintf(host, sizeof host, "%s" S3_PORT, g->machine->ip);
    dsdn_text_init(&address, TARGET_MAX, 0);
    dsdn_text_format(&address, "%s", host);
    s3_presign(&address, &access_key, method, host, path, clock_time() / SECOND, VALID_S);
    struct call *call = call_start(&(struct call){.address = sim_duplicate(address.bytes, address.len + 1),
                                                  .request = sim_duplicate(body.bytes, body.len),
                                                  .request_len = body.len,
                                                  .method = method,
                                                  .ended = on_ended,
                                                  .client = &waiter});
    dsdn_text_free(&address);
    while (!waiter.has_ended) process_wait(MINUTE);
    const unsigned status = call->end == CALL_ANSWERED ? call->status : 0;
    if (response) response->len = 0;
    if (response && status && call->response_len)
        SIM_CHECK(!dsdn_buffer_add(response, call->response, call->response_len, NULL), "out of memory");
    call_release(call);
    return status;
}
