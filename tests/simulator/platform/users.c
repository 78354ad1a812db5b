/* users.c: what users and operators do with the client library, and with curl. */
#include "tests/simulator/platform/network.h"

#include "client/operator/operator.h"
#include "net/http.h"
#include "tests/simulator/platform/buckets.h"
#include "tests/simulator/platform/private.h"

#include <stdio.h>

enum { CAPACITY_GB = 100 };

/* ---- running the client ---- */

struct command {
    struct user *user;
    user_action *action;
    void *argument;
};

static int command_main(void *command, struct dsdn_error *error)
{
    struct command c = *(struct command *)command;
    struct dsdn *client;
    free(command);
    int rc = dsdn_open(&c.user->options, &client, error);
    if (!rc) rc = c.action(client, c.argument, error);
    dsdn_close(client);
    return rc;
}

static struct command *command_new(struct user *u, user_action *action, void *argument)
{
    return sim_duplicate(&(struct command){u, action, argument}, sizeof(struct command));
}

struct process *user_start(struct user *u, user_action *action, void *argument)
{
    return process_start(u->machine, command_main, command_new(u, action, argument));
}

int user_run(struct user *u, user_action *action, void *argument, struct dsdn_error *error)
{
    return process_run(u->machine, command_main, command_new(u, action, argument), error);
}

/* ---- files ---- */

static void make_content(const struct test_file *f, uint64_t offset, uint8_t *bytes, size_t len)
{
    uint64_t first = random_mix(f->seed), word = 0;
    for (size_t i = 0; i < len; i++, offset++, word >>= 8) {
        if (!i || offset % 8 == 0) word = random_mix(first + offset / 8) >> offset % 8 * 8;
        bytes[i] = (uint8_t)word;
    }
}

bool test_file_matches(const struct test_file *f, uint64_t offset, const uint8_t *bytes, size_t len)
{
    uint8_t expected[1024];
    for (size_t at = 0; at < len; at += sizeof expected) {
        size_t part = len - at < sizeof expected ? len - at : sizeof expected;
        make_content(f, offset + at, expected, part);
        if (memcmp(bytes + at, expected, part) != 0) return false;
    }
    return offset + len <= f->size;
}

int test_file_read(void *file, uint64_t offset, void *bytes, size_t len)
{
    make_content(file, offset, bytes, len);
    return DSDN_OK;
}

int action_put(struct dsdn *client, void *argument, struct dsdn_error *error)
{
    struct test_file *f = argument;
    if (f->in_bucket) return test_bucket_put(client, f, error);
    const struct dsdn_put_options put = {.struct_size = sizeof put,
                                         .read = test_file_read,
                                         .self = f,
                                         .size = f->size,
                                         .name = f->name,
                                         .is_public = f->is_public,
                                         .copies = f->copies,
                                         .days = f->days,
                                         .erasure_data = f->data,
                                         .erasure_parity = f->parity};
    return dsdn_put_file(client, &put, f->object, error);
}

struct download {
    const struct test_file *file;
    uint64_t received;
};

static int compare_content(void *download, const void *bytes, size_t len)
{
    struct download *d = download;
    SIM_CHECK(test_file_matches(d->file, d->received, bytes, len), "%s came back with other bytes", d->file->name);
    d->received += len;
    return DSDN_OK;
}

int action_get(struct dsdn *client, void *argument, struct dsdn_error *error)
{
    struct download d = {.file = argument};
    if (d.file->in_bucket) return test_bucket_get(client, d.file, error);
    const struct dsdn_get_options get = {.struct_size = sizeof get, .file = d.file->name, .write = compare_content, .self = &d};
    int rc = dsdn_get_file(client, &get, NULL, error);
    SIM_CHECK(rc || d.received == d.file->size, "%s came back too short", d.file->name);
    return rc;
}

int action_delete(struct dsdn *client, void *argument, struct dsdn_error *error)
{
    const struct test_file *f = argument;
    if (f->in_bucket) return test_bucket_delete(client, f, error);
    const struct dsdn_delete_options delete = {.struct_size = sizeof delete, .file = f->name, .all_versions = true};
    return dsdn_delete_file(client, &delete, error);
}

int action_verify(struct dsdn *client, void *argument, struct dsdn_error *error)
{
    const struct test_file *f = argument;
    const struct dsdn_status_options options = {
        .struct_size = sizeof options, .file = f->name, .verify = true};
    struct dsdn_file_status status = {.struct_size = sizeof status};
    return dsdn_get_status(client, &options, &status, error);
}

/* ---- nodes ---- */

int action_register(struct dsdn *client, void *argument, struct dsdn_error *error)
{
    const struct daemon *d = argument;
    const struct dsdn_registration registration = {.node = &d->key, .zone = d->zone, .address = d->address, .capacity_gb = CAPACITY_GB};
    bool active;
    int rc = agent_begin(client, AGENT_UPKEEP, error);
    if (rc) return rc;
    rc = client_stake(client, d->key.public_key, NODE_STAKE, false, error);
    if (!rc) rc = client_node_register(client, &registration, &active, error);
    return agent_end(client, rc);
}

int action_update(struct dsdn *client, void *argument, struct dsdn_error *error)
{
    const struct daemon *d = argument;
    uint32_t row;
    int rc = agent_begin(client, AGENT_UPKEEP, error);
    if (rc) return rc;
    rc = client_node_find(client, d->id, &row, error);
    if (!rc) rc = client_node_update(client, row, d->zone, d->address, 0, error);
    return agent_end(client, rc);
}

int action_retire(struct dsdn *client, void *argument, struct dsdn_error *error)
{
    const struct daemon *d = argument;
    struct retire_result result;
    return client_node_retire(client, &(struct retire_request){.prefix = d->id}, &result, error);
}

/* ---- HTTP ---- */

struct exchange {
    struct dsdn_http_request request;
    struct response response;
};

static int exchange_main(void *exchange, struct dsdn_error *error)
{
    static char *body;
    struct exchange *x = exchange;
    struct dsdn_http *http;
    struct dsdn_http_call *call = NULL;
    struct dsdn_http_answer answer = {.end = DSDN_HTTP_NO_MEMORY};
    int rc = dsdn_http_new(1, &http, error);
    if (!rc) rc = dsdn_http_start(http, &x->request, &call, error);
    while (!rc && !dsdn_http_done(call, &answer)) rc = dsdn_http_run(http, x->request.timeout_ms, error);
    if (answer.end == DSDN_HTTP_ANSWERED) {
        body = sim_realloc(body, answer.body.len + 1);
        memcpy(body, answer.body.bytes, answer.body.len);
        body[answer.body.len] = 0;
        x->response = (struct response){answer.status, body, answer.body.len};
    }
    dsdn_http_end_call(http, call);
    dsdn_http_free(http);
    return rc;
}

static struct response exchange(struct machine *from, const struct daemon *to, const char *target, struct dsdn_http_request request)
{
    char url[512];
    (void)snprintf(url, sizeof url, "%s%s", to->url, target);
    request.url = url;
    request.timeout_ms = MINUTE;
    struct exchange x = {.request = request, .response.body = ""};
    (void)process_run(from, exchange_main, &x, NULL);
    return x.response;
}

struct response http_get(struct machine *from, const struct daemon *to, const char *target)
{
    return exchange(from, to, target, (struct dsdn_http_request){.get = true});
}

struct response http_get_with(struct machine *from, const struct daemon *to, const char *target, const char *header_line)
{
    return exchange(from, to, target, (struct dsdn_http_request){.get = true, .authorization = header_line});
}

struct response http_post(struct machine *from, const struct daemon *to, const char *target, struct dsdn_view body)
{
    return exchange(from, to, target, (struct dsdn_http_request){.body = body, .binary = true});
}
