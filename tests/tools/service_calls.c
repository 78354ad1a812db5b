/* Sends a test's own node the requests that `dsdn` never would, and checks that it refuses them.  The node
 * has the service NAME in a contract of one slot.  It writes the key of that service's data to ./data.key.
 * usage: service_calls GENESIS-HASH OWNER-KEY-FILE NAME NODE ADDRESS */
#include "log/key_file.h"
#include "net/link/identity.h"
#include "net/mux/call.h"
#include "products/compute/service/description.h"
#include "products/compute/service/request.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static uint8_t genesis[32], id[32];
static struct dsdn_sign_key owner, stranger;
static struct mux_target target;
static struct mux_response response;
static struct service_description *running;

static enum mux_code call(const struct dsdn_sign_key *as, uint8_t kind, const uint8_t service[32],
                          struct dsdn_view body)
{
    const struct mux_request request = {kind, {service, 32}, body, SERVICE_DESCRIPTION_MAX, 120000};
    free(response.bytes);
    assert_int_equal(identity_new(as, IDENTITY_NO_EXPIRY, &target.identity, NULL), 0);
    struct mux_link *link = mux_link_dial(&(struct mux_link_options){.loop = uv_default_loop()}, &target);
    mux_call(link, &request, &response);
    mux_link_close(link);
    uv_run(uv_default_loop(), UV_RUN_NOWAIT);
    identity_free(target.identity);
    return response.code;
}

static void expect_reset(const struct dsdn_sign_key *signer, const struct service_description *d,
                         enum mux_code code, const char *reason)
{
    uint8_t bytes[SERVICE_DESCRIPTION_MAX], service[32];
    size_t len;
    bool starts = d->header.place_cnt;
    assert_int_equal(
        service_description_seal(&d->header, starts ? &d->body : NULL, genesis, signer, bytes, &len, NULL),
        0);
    service_id(starts ? signer->public_key : owner.public_key, d->header.name, service);
    assert_int_equal(
        call(signer, starts ? SERVICE_START : SERVICE_STOP, service, (struct dsdn_view){bytes, len}),
        code);
    if (!strstr(response.reason, reason)) fail_msg("no \"%s\" in: %s", reason, response.reason);
}

static void expect_refusal(const struct dsdn_sign_key *signer, const struct service_description *d,
                           const char *reason)
{
    expect_reset(signer, d, MUX_REFUSED, reason);
}

static void others_can_only_probe(void **unused)
{
    (void)unused;
    assert_int_equal(call(&stranger, SERVICE_PROBE, id, (struct dsdn_view){0}), MUX_OK);
    assert_int_equal(call(&stranger, SERVICE_PROBE, genesis, (struct dsdn_view){0}), MUX_ELSEWHERE);
    for (uint8_t kind = SERVICE_START; kind <= SERVICE_SAVE + 1; kind++)
        assert_int_equal(call(&stranger, kind, id, (struct dsdn_view){0}), MUX_REFUSED);
}

static void a_description_needs_a_new_generation_and_a_fitting_slot(void **unused)
{
    struct service_description d = *running;
    (void)unused;
    assert_int_equal(call(&owner, SERVICE_START, id, running->sealed), MUX_OK);
    d.header.generation--;
    expect_refusal(&owner, &d, "already");
    d.header.generation += 2;
    expect_refusal(&stranger, &d, "not between");
    d.body.data_seed[0] ^= 1;
    expect_reset(&owner, &d, MUX_UNAVAILABLE, "another key for /data"); /* the owner still pays for the old one */
    d.body.manifest.len /= 2;
    expect_refusal(&owner, &d, "manifest");
    d.body.memory_mb = 1 << 20;
    expect_refusal(&owner, &d, "MiB of memory");
    d.header.name[0]++;
    expect_refusal(&owner, &d, "used by other services");
    d.header.name[0]--;
    d.header.place_cnt = 0;
    expect_refusal(&stranger, &d, "does not match");
}

static void idle_visitors_leave_room_for_saves(void **unused)
{
    enum { VISITORS = 2100 };
    static struct mux_stream *streams[VISITORS];
    (void)unused;
    free(response.bytes);
    assert_int_equal(identity_new(&stranger, IDENTITY_NO_EXPIRY, &target.identity, NULL), 0);
    struct mux_link *link = mux_link_dial(&(struct mux_link_options){.loop = uv_default_loop()}, &target);
    for (int i = 0; i < VISITORS; i++) streams[i] = mux_link_open(link, SERVICE_HTTP, id, sizeof id);
    const struct mux_request probe = {SERVICE_PROBE, {id, sizeof id}, {0}, SERVICE_STATUS_MAX, 120000};
    assert_int_equal(mux_call(link, &probe, &response), MUX_OK);
    assert_int_equal(mux_code(streams[VISITORS - 1]), MUX_BUSY);
    for (int i = 0; i < VISITORS; i++) mux_close(streams[i]);
    mux_link_close(link);
    uv_run(uv_default_loop(), UV_RUN_NOWAIT);
    identity_free(target.identity);
}

static int fetch_description(void **unused)
{
    char seed[65];
    (void)unused;
    assert_int_equal(call(&owner, SERVICE_DESCRIBE, id, (struct dsdn_view){0}), MUX_OK);
    assert_int_equal(service_description_open((struct dsdn_view){response.bytes, response.len}, genesis,
                                              &owner, &running, NULL),
                     0);
    dsdn_hex_encode(running->body.data_seed, 32, seed);
    int fd = creat("data.key", 0600);
    return dprintf(fd, "%s\n", seed) < 0 || close(fd);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(others_can_only_probe),
        cmocka_unit_test(idle_visitors_leave_room_for_saves),
        cmocka_unit_test(a_description_needs_a_new_generation_and_a_fitting_slot)};
    if (argc != 6 || dsdn_sign_self_test(NULL) || !dsdn_hex_decode(argv[1], 32, genesis) ||
        dsdn_key_file_load(argv[2], &owner, NULL) || !dsdn_hex_decode(argv[4], 32, target.key))
        return 2;
    target.address = argv[5];
    service_id(owner.public_key, argv[3], id);
    dsdn_sign_key_from_seed(&stranger, genesis);
    return cmocka_run_group_tests(tests, fetch_description, NULL);
}
