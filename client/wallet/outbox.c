#include "client/wallet/outbox.h"

#include "client/agent.h"
#include "log/array.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEEP_MS (UINT64_C(30) * 86400000)

enum { HEAD_LEN = 104, NAME_LEN = sizeof "wallet/" + 64 };

static const char magic[8] = {'D', 'S', 'D', 'N', 'W', 'T', 'X', '1'};

struct dsdn_bundle outbox_bundle(const struct outbox_entry *entry)
{
    struct dsdn_bundle bundle = {.nonce = 0};
    const uint8_t *at = entry->bytes;
    (void)dsdn_bundle_next(entry->bytes, &at, at + entry->len, &bundle, NULL);
    return bundle;
}

static bool decode(const uint8_t *bytes, size_t len, const uint8_t genesis[32], struct outbox_entry *entry)
{
    struct dsdn_bundle bundle;
    if (len <= HEAD_LEN || memcmp(bytes, magic, sizeof magic) != 0 || bytes[8] > OUTBOX_ENDED) return false;
    const uint8_t *at = bytes + HEAD_LEN;
    if (dsdn_bundle_next(bytes, &at, bytes + len, &bundle, NULL) || at != bytes + len) return false;
    *entry = (struct outbox_entry){.state = (enum outbox_state)bytes[8],
                                   .since = dsdn_load64(bytes + 16),
                                   .signed_ms = dsdn_load64(bytes + 24),
                                   .cost = dsdn_load64(bytes + 32),
                                   .len = (uint32_t)(len - HEAD_LEN)};
    memcpy(entry->intent, bytes + 40, 32);
    memcpy(entry->reference, bytes + 72, 32);
    memcpy(entry->bytes, bytes + HEAD_LEN, entry->len);
    dsdn_bundle_message(genesis, &bundle, entry->id);
    return true;
}

static int append(struct outbox *box, const struct outbox_entry *entry, struct dsdn_error *error)
{
    if (!ARRAY_ADD(box->entries, box->cnt, box->cap, *entry))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the wallet's transactions");
    return DSDN_OK;
}

static int path_of(const struct outbox *box, const uint8_t id[32], char path[AGENT_PATH_LEN], struct dsdn_error *error)
{
    char name[NAME_LEN] = "wallet/";
    dsdn_hex_encode(id, 32, name + strlen(name));
    return client_path(box->home, name, path, error);
}

/* The ID depends on the genesis, so a file whose name differs from it belongs to another network. */
static int load_file(struct outbox *box, const uint8_t id[32], const uint8_t genesis[32], const uint8_t author[32], uint64_t now_ms,
                     struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    struct outbox_entry entry;
    uint8_t *bytes = NULL;
    size_t len = 0;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = path_of(box, id, path, &why);
    if (!rc) rc = dsdn_io_read_file(&dsdn_io_system, path, HEAD_LEN + OUTBOX_BUNDLE_MAX, &bytes, &len, &why);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : client_fail(error, &why); /* another command has just deleted it */
    bool good = decode(bytes, len, genesis, &entry);
    free(bytes);
    if (!good)
        return dsdn_fail_at(error, DSDN_E_MALFORMED, path, DSDN_NO_OFFSET,
                            "the record of a transaction is damaged; move the file away, and check its name with `dsdn tx` before you repeat a payment");
    if (!dsdn_equal32(entry.id, id) || !dsdn_equal32(outbox_bundle(&entry).author, author)) return DSDN_OK;
    if (!dsdn_zero32(entry.reference) || entry.signed_ms > now_ms || now_ms - entry.signed_ms < KEEP_MS) return append(box, &entry, error);
    (void)unlink(path);
    return DSDN_OK;
}

static int by_age(const void *one, const void *two)
{
    const struct outbox_entry *a = one, *b = two;
    return a->signed_ms != b->signed_ms ? (a->signed_ms < b->signed_ms ? -1 : 1) : memcmp(a->id, b->id, 32);
}

int outbox_load(struct outbox *box, const char *home, const uint8_t genesis[32], const uint8_t author[32], uint64_t now_ms, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    *box = (struct outbox){.home = home};
    int rc = client_path(home, "wallet", path, error);
    if (rc) return rc;
    DIR *dir = opendir(path);
    if (!dir) return errno == ENOENT ? DSDN_OK : dsdn_fail_errno(error, errno, "reading %s", path);
    for (const struct dirent *file; !rc && (errno = 0, file = readdir(dir));) {
        uint8_t id[32];
        if (strlen(file->d_name) == 64 && dsdn_hex_decode(file->d_name, 32, id)) rc = load_file(box, id, genesis, author, now_ms, error);
    }
    if (!rc && errno) rc = dsdn_fail_errno(error, errno, "reading %s", path);
    closedir(dir);
    if (box->cnt) qsort(box->entries, box->cnt, sizeof *box->entries, by_age);
    return rc;
}

void outbox_free(struct outbox *box)
{
    free(box->entries);
    *box = (struct outbox){.cnt = 0};
}

static int make_directory(const struct outbox *box, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    int rc = client_path(box->home, "wallet", path, error);
    if (rc) return rc;
    if (mkdir(path, 0700) != 0 && errno != EEXIST) return dsdn_fail_errno(error, errno, "creating %s", path);
    /* The command that created it may have failed or been killed before its sync. */
    return dsdn_io_sync_parent(&dsdn_io_system, path, error);
}

int outbox_put(struct outbox *box, const struct outbox_entry *entry, struct dsdn_error *error)
{
    uint8_t bytes[HEAD_LEN + OUTBOX_BUNDLE_MAX] = {0};
    char path[AGENT_PATH_LEN];
    memcpy(bytes, magic, sizeof magic);
    bytes[8] = (uint8_t)entry->state;
    dsdn_store64(bytes + 16, entry->since);
    dsdn_store64(bytes + 24, entry->signed_ms);
    dsdn_store64(bytes + 32, entry->cost);
    memcpy(bytes + 40, entry->intent, 32);
    memcpy(bytes + 72, entry->reference, 32);
    memcpy(bytes + HEAD_LEN, entry->bytes, entry->len);
    int rc = make_directory(box, error);
    if (!rc) rc = path_of(box, entry->id, path, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, bytes, HEAD_LEN + entry->len, error);
    if (rc) return rc;
    for (size_t i = 0; i < box->cnt; i++)
        if (dsdn_equal32(box->entries[i].id, entry->id)) {
            memmove(&box->entries[i], entry, sizeof *entry);
            return DSDN_OK;
        }
    return append(box, entry, error);
}
