#include "products/storage/s3/loopback.h"

#include <poll.h>
#include <stdio.h>

enum { BUSY_PAUSE_MS = 1, IDLE_PAUSE_MS = 10 };

static const struct s3_keys *keys_of(void *self)
{
    return &((struct s3_loopback *)self)->keys;
}

static bool postpones(void *self, const char *key)
{
    const struct s3_loopback *s = self;
    return s->postpones && s->postpones(s->postponer, key);
}

int s3_loopback_open(struct s3_loopback *s, struct space *space, struct bucket *bucket, bool writes,
                     struct dsdn_error *error)
{
    *s = (struct s3_loopback){.key = {.name = "command", .scope.write = writes}};
    s->keys = (struct s3_keys){.cnt = 1, .keys = &s->key, .are_brief = true};
    s3_key_generate(&s->key);
    (void)snprintf(s->key.scope.buckets, sizeof s->key.scope.buckets, "%s", bucket_settings(bucket)->name);
    dsdn_hex_encode(bucket_id(bucket)->owner, sizeof s->owner / 2, s->owner);
    int number = uv_loop_init(&s->loop);
    if (number) return dsdn_fail_errno(error, -number, "starting an S3 server");
    const struct s3_api_options api = {.space = space,
                                       .only = bucket,
                                       .ack = S3_ACK_SPOOL,
                                       .owner = s->owner,
                                       .self = s,
                                       .keys = keys_of,
                                       .postpones = postpones};
    int rc = s3_api_new(&api, &s->api, error);
    const struct dsdn_server_options server = {
        .loop = &s->loop, .host = "127.0.0.1", .routes = s3_api_routes, .self = s->api, .bulk = true};
    if (!rc) rc = dsdn_server_new(&server, &s->server, error);
    if (rc)
        s3_loopback_close(s);
    else
        s->port = dsdn_server_port(s->server);
    return rc;
}

void s3_loopback_turn(struct s3_loopback *s)
{
    s3_api_wake(s->api);
    int pause_ms = s3_api_stats(s->api).active ? BUSY_PAUSE_MS : IDLE_PAUSE_MS;
    if (uv_backend_timeout(&s->loop))
        (void)poll(&(struct pollfd){uv_backend_fd(&s->loop), POLLIN, 0}, 1, pause_ms);
    uv_run(&s->loop, UV_RUN_NOWAIT);
}

void s3_loopback_close(struct s3_loopback *s)
{
    if (s->server) dsdn_server_free(s->server);
    if (s->api) s3_api_free(s->api);
    uv_loop_close(&s->loop);
}
