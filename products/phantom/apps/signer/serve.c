#include "products/phantom/apps/signer/serve.h"

#include "log/external_key.h"
#include "products/phantom/node/home.h"
#include "products/phantom/signer/seat_service.h"

#include <fcntl.h>
#include <poll.h>
#include <sodium.h>
#include <strings.h>
#include <termios.h>
#include <unistd.h>

enum { WITHDRAWN_PAUSE_S = 3 };

static int open_service(const struct signer_options *o, struct phantom_signer_service *service,
                        struct phantom_row_profile *profile, struct dsdn_error *error)
{
    struct dsdn_genesis genesis;
    if (!o->genesis)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "a signer serves one network; name its genesis.json with --genesis");
    int rc = phantom_home_load_genesis(o->genesis, &genesis, profile, error);
    if (rc) return rc;
    memcpy(service->network, genesis.hash, 32);
    dsdn_genesis_free(&genesis);
    dsdn_lines_init(&service->lines, o->keyring.json, o->verbose ? DSDN_DEBUG : DSDN_INFO);
    return 0;
}

/* An answer that was typed earlier, or for a request that is withdrawn, must not confirm this one. */
static bool confirm(const char *description, int caller)
{
    struct pollfd fds[] = {{.fd = STDIN_FILENO, .events = POLLIN}, {.fd = caller, .events = POLLRDHUP}};
    char answer[16] = "";
    (void)tcflush(STDIN_FILENO, TCIFLUSH);
    (void)dprintf(STDIN_FILENO, "\n%sSign this? [y/N] ", description); /* standard error may be a log file */
    if (poll(fds, 2, -1) <= 0 || fds[1].revents) {
        (void)dprintf(STDIN_FILENO, "\nThe request was withdrawn.\n");
        if (fds[1].revents) (void)sleep(WITHDRAWN_PAUSE_S);
        return false;
    }
    return read(STDIN_FILENO, answer, sizeof answer - 1) > 0 &&
           (strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0);
}

/* Two signers would each allow the whole daily limit. */
static int serve_exclusively(struct phantom_wallet_service *service, const char *socket_path,
                             struct dsdn_error *error)
{
    char path[PATH_MAX];
    int fd, rc = dsdn_io_open(&dsdn_io_system, phantom_home_path(service->signer.dir, "serve.lock", path),
                              O_RDWR | O_CREAT, 0600, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_lock(&dsdn_io_system, fd, path, error);
    if (!rc) rc = phantom_signer_serve(&service->base, socket_path, error);
    (void)close(fd);
    return rc;
}

int signer_serve(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct signer_options *o = options;
    const struct keyring_options *k = &o->keyring;
    struct phantom_keys keys;
    struct phantom_row_profile profile = {0};
    struct phantom_wallet_service service = {
        .base = {.holder = "a wallet", .methods = phantom_wallet_methods},
        .signer = {&keys, &dsdn_io_system, k->dir},
        .max_fee = k->max_fee_given ? k->max_fee : KEYRING_USUAL_FEE_MAX,
        .max_amount = o->max_amount,
        .daily_limit = o->daily_limit,
        .confirm = k->yes ? NULL : confirm};
    int rc = open_service(o, &service.base, &profile, error);
    service.bond = profile.bond;
    if (!rc && !k->yes && (!isatty(STDIN_FILENO) || (fcntl(STDIN_FILENO, F_GETFL) & O_ACCMODE) != O_RDWR))
        rc =
            dsdn_fail(error, DSDN_E_USAGE, "there is no terminal to ask on; use --yes, with a --daily-limit");
    if (!rc) rc = phantom_keys_open(&keys, k->dir, error);
    if (!rc) rc = keyring_unlock(k, &keys, k->roles ? k->roles : PHANTOM_ALL_ROLES, error);
    if (!rc && k->yes && o->daily_limit == PHANTOM_NO_LIMIT)
        dsdn_line(&service.base.lines, DSDN_WARN, "signer",
                  "with --yes and no --daily-limit, whoever can open the socket can spend all coins");
    if (!rc) rc = serve_exclusively(&service, arguments->items[0], error);
    phantom_keys_wipe(&keys);
    return rc;
}

/* A seat that has lost one of its keys must not get a new one. */
static int open_seat_keys(const char *dir, const struct dsdn_lines *lines, struct phantom_home_keys *keys,
                          struct dsdn_error *error)
{
    bool is_new = !phantom_home_has(dir, "seat.key") && !phantom_home_has(dir, "attest.key") &&
                  !phantom_home_has(dir, "signed");
    char seat[65];
    int rc = phantom_home_keys(dir, is_new, keys, error);
    if (!rc) rc = dsdn_key_require_seed(&keys->seat, "prove a seat's tickets", error);
    if (rc) return rc;
    dsdn_hex_encode(keys->seat.public_key, 32, seat);
    dsdn_line(lines, DSDN_INFO, "signer", "%s the keys of seat %s in %s", is_new ? "created" : "using", seat,
              dir);
    return 0;
}

int signer_serve_seat(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct signer_options *o = options;
    struct phantom_home_keys keys;
    struct phantom_row_profile profile;
    struct phantom_seat_service service = {.base = {.holder = "a seat", .methods = phantom_seat_methods},
                                           .seat = &keys.seat,
                                           .attest_secret = keys.attest.secret,
                                           .attest_key = keys.attest.public_key};
    int rc = open_service(o, &service.base, &profile, error);
    if (!rc) rc = open_seat_keys(o->keyring.dir, &service.base.lines, &keys, error);
    if (!rc)
        rc = phantom_record_open(&service.record, &dsdn_io_system, o->keyring.dir, service.base.network,
                                 error);
    if (!rc) {
        rc = phantom_signer_serve(&service.base, arguments->items[0], error);
        phantom_record_close(&service.record);
    }
    sodium_memzero(&keys, sizeof keys);
    return rc;
}
