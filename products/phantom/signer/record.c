#include "products/phantom/signer/record.h"

#include "products/phantom/crypto/blake3.h"

#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>

/* The slots of one kind and shard: for number 0, and for later numbers.  The second count is a prime, so that
 * links, whose sequences rise in even steps, use all slots. */
enum { FIRST_SLOTS = 69, LATER_SLOTS = 251, SERIES_SLOTS = FIRST_SLOTS + LATER_SLOTS };
enum { KIND_CNT = PHANTOM_SIGN_ATTESTATION + 1, NETWORK_SLOT = 0 };

/* All zero if it is unused.  It never straddles a sector. */
struct slot {
    uint8_t place[16]; /* epoch and number, big-endian, so that memcmp orders them */
    uint8_t hash[32], checksum[16];
};

#define FILE_LEN ((1 + (uint64_t)PHANTOM_SHARDS_MAX * KIND_CNT * SERIES_SLOTS) * sizeof(struct slot))

static struct slot sealed(struct slot slot)
{
    uint8_t hash[32];
    phantom_blake3_tagged("phantom/signed/1", &slot, offsetof(struct slot, checksum), hash);
    memcpy(slot.checksum, hash, sizeof slot.checksum);
    return slot;
}

static int damaged(const struct phantom_record *r, struct dsdn_error *error)
{
    return dsdn_fail(
        error, DSDN_E_IO,
        "%s is damaged; make sure that only one node uses this seat, then remove the file and restart the signer",
        r->path);
}

/* EQUIVOCATION comes without a message.  A repetition is written again, because its first sync may have
 * failed. */
static int advance(struct phantom_record *r, uint64_t index, struct slot next, struct dsdn_error *error)
{
    struct slot stored;
    int rc = dsdn_io_read_at(r->io, r->fd, &stored, sizeof stored, index * sizeof stored, r->path, error);
    if (rc) return rc;
    if (!sodium_is_zero((const uint8_t *)&stored, sizeof stored)) {
        const struct slot intact = sealed(stored);
        if (memcmp(&stored, &intact, sizeof stored) != 0) return damaged(r, error);
        int order = memcmp(next.place, stored.place, sizeof next.place);
        if (order < 0 || (order == 0 && !dsdn_equal32(next.hash, stored.hash))) return DSDN_E_EQUIVOCATION;
    }
    next = sealed(next);
    rc = dsdn_io_write_at(r->io, r->fd, &next, sizeof next, index * sizeof next, r->path, error);
    return rc ? rc : dsdn_io_sync(r->io, r->fd, r->path, error);
}

int phantom_record_open(struct phantom_record *r, const struct dsdn_io *io, const char *dir,
                        const uint8_t network[32], struct dsdn_error *error)
{
    struct slot first = {0};
    uint64_t len = 0;
    memcpy(first.hash, network, 32);
    r->io = io;
    (void)snprintf(r->path, sizeof r->path, "%s/signed", dir);
    int rc = dsdn_io_open(io, r->path, O_RDWR | O_CREAT, 0600, &r->fd, error);
    if (rc) return rc;
    rc = dsdn_io_lock(io, r->fd, r->path, error);
    if (!rc) rc = dsdn_io_size(io, r->fd, &len, r->path, error);
    if (!rc && len != FILE_LEN)
        rc = len ? damaged(r, error) : dsdn_io_truncate(io, r->fd, FILE_LEN, r->path, error);
    if (!rc) rc = advance(r, NETWORK_SLOT, first, error);
    if (rc == DSDN_E_EQUIVOCATION)
        rc = dsdn_fail(error, DSDN_E_WRONG_GENESIS,
                       "the seat in %s belongs to another network than --genesis", dir);
    if (!rc) rc = dsdn_io_sync_dir(io, dir, error);
    if (rc) phantom_record_close(r);
    return rc;
}

void phantom_record_close(struct phantom_record *r)
{
    (void)r->io->close(r->io->self, r->fd);
}

int phantom_record_claim(struct phantom_record *r, enum phantom_sign_kind kind, uint32_t shard,
                         const struct phantom_meaning *meaning, struct dsdn_error *error)
{
    struct slot next = {0};
    dsdn_store64_be(next.place, meaning->epoch);
    dsdn_store64_be(next.place + 8, meaning->number);
    memcpy(next.hash, meaning->hash, 32);
    uint64_t series = (uint64_t)shard * KIND_CNT + kind;
    /* Announcements all have number 0, and must not lose their slots to later links. */
    uint64_t position =
        meaning->number ? meaning->number % LATER_SLOTS : LATER_SLOTS + meaning->epoch % FIRST_SLOTS;
    int rc = advance(r, 1 + series * SERIES_SLOTS + position, next, error);
    if (rc != DSDN_E_EQUIVOCATION) return rc;
    return dsdn_fail(
        error, rc,
        "%s %" PRIu64 " of epoch %" PRIu64
        " in shard %u conflicts with what is already signed; the node may run twice, or be restored from a backup",
        phantom_sign_kind_names[kind], meaning->number, meaning->epoch, shard);
}
