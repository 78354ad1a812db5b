#include "products/phantom/wallet/nonces.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

struct places {
    char folder[PATH_MAX], file[PATH_MAX + 80], memory[96];
};

/* The name covers the message, so that a nonce pasted into another draft is not even found. */
static void locate(struct places *places, const char *dir, const struct phantom_musig_nonce_input *input,
                   const uint8_t nonce[66])
{
    uint8_t hash[32];
    char name[65];
    struct dsdn_view parts[] = {{nonce, 66}, input->message};
    phantom_tagged_hash(hash, "Phantom/nonce name", parts, 2);
    dsdn_hex_encode(hash, 32, name);
    snprintf(places->folder, sizeof places->folder, "%s/nonces", dir);
    snprintf(places->file, sizeof places->file, "%s/%s", places->folder, name);
    snprintf(places->memory, sizeof places->memory, "/dsdn-nonce-%s", name);
}

static bool derive(struct phantom_musig_secret_nonce *secret_nonce, uint8_t nonce[66], const uint8_t halves[64],
                   const struct phantom_musig_nonce_input *input)
{
    uint8_t random[32];
    for (int i = 0; i < 32; i++) random[i] = halves[i] ^ halves[32 + i];
    bool valid = phantom_musig_nonce(secret_nonce, nonce, random, input);
    sodium_memzero(random, sizeof random);
    return valid;
}

static int write_file_half(const struct dsdn_io *io, const struct places *places, const uint8_t half[32],
                           struct dsdn_error *error)
{
    if (io->mkdir(io->self, places->folder, 0700) != 0 && errno != EEXIST)
        return dsdn_fail_errno(error, errno, "cannot create %s", places->folder);
    int fd, rc = dsdn_io_open(io, places->file, O_WRONLY | O_CREAT | O_EXCL, 0600, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_write_at(io, fd, half, 32, 0, places->file, error); /* no sync: a restart voids it anyway */
    io->close(io->self, fd);
    return rc;
}

static int write_memory_half(const struct places *places, const uint8_t half[32], struct dsdn_error *error)
{
    int rc = 0, fd = shm_open(places->memory, O_WRONLY | O_CREAT | O_EXCL, 0600);
    if (fd < 0 || write(fd, half, 32) != 32)
        rc = dsdn_fail_errno(error, errno, "cannot keep a MuSig2 nonce in shared memory (/dev/shm)");
    if (fd >= 0) close(fd);
    return rc;
}

int phantom_nonce_make(const struct dsdn_io *io, const char *dir, const struct phantom_musig_nonce_input *input,
                       uint8_t nonce[66], struct dsdn_error *error)
{
    uint8_t halves[64];
    struct phantom_musig_secret_nonce secret_nonce;
    struct places places;
    do randombytes_buf(halves, sizeof halves);
    while (!derive(&secret_nonce, nonce, halves, input));
    sodium_memzero(&secret_nonce, sizeof secret_nonce);
    locate(&places, dir, input, nonce);
    int rc = write_file_half(io, &places, halves, error);
    if (!rc) rc = write_memory_half(&places, halves + 32, error);
    sodium_memzero(halves, sizeof halves);
    return rc;
}

static bool take_memory_half(const struct places *places, uint8_t half[32])
{
    int fd = shm_open(places->memory, O_RDONLY | O_NONBLOCK, 0);
    if (fd < 0) return false;
    bool taken = shm_unlink(places->memory) == 0 && read(fd, half, 32) == 32;
    close(fd);
    return taken;
}

static int erase(const struct dsdn_io *io, int fd, const struct places *places, struct dsdn_error *error)
{
    static const uint8_t zeros[32];
    int rc = dsdn_io_write_at(io, fd, zeros, 32, 0, places->file, error);
    if (!rc) rc = dsdn_io_sync(io, fd, places->file, error);
    if (!rc && io->unlink(io->self, places->file) != 0)
        rc = dsdn_fail_errno(error, errno, "cannot remove %s", places->file);
    return rc ? rc : dsdn_io_sync_dir(io, places->folder, error);
}

int phantom_nonce_take(const struct dsdn_io *io, const char *dir, const struct phantom_musig_nonce_input *input,
                       const uint8_t nonce[66], struct phantom_musig_secret_nonce *secret_nonce,
                       struct dsdn_error *error)
{
    uint8_t halves[64], again[66];
    struct places places;
    locate(&places, dir, input, nonce);
    int fd, rc = dsdn_io_open(io, places.file, O_RDWR, 0, &fd, error);
    if (!rc) rc = take_memory_half(&places, halves + 32) ? 0 : DSDN_E_NOT_FOUND;
    if (!rc) rc = dsdn_io_read_at(io, fd, halves, 32, 0, places.file, error);
    if (!rc) rc = erase(io, fd, &places, error);
    if (fd >= 0) io->close(io->self, fd);
    if (!rc && (!derive(secret_nonce, again, halves, input) || memcmp(again, nonce, 66) != 0))
        rc = DSDN_E_NOT_FOUND;
    sodium_memzero(halves, sizeof halves);
    if (rc) sodium_memzero(secret_nonce, sizeof *secret_nonce);
    if (rc != DSDN_E_NOT_FOUND && rc != DSDN_E_TRUNCATED) return rc;
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "this signer's nonce in the draft was already used, or was lost in a restart or logout "
                     "(`loginctl enable-linger` keeps it over a logout); "
                     "run `dsdn-wallet draft reset` and let everyone sign again");
}
