/* genesis_draft.c: the draft of a genesis ceremony, and writing genesis files. */
#include "products/network/coordinator/entries.h"

#include "log/hash.h"
#include "log/typed.h"
#include "roles/protocol.h"
#include "products/network/coordinator/genesis.h"
#include "sinks/output/output.h"

#include <stdlib.h>
#include <unistd.h>

/* The first line makes a draft invalid as a genesis file, so that no network can start from one. */
static const char first_words[] = "DSDN genesis draft, profile ";
enum { FIRST_LEN = sizeof first_words - 1, PROFILE_NAME_CAP = 32 };

void genesis_draft_init(struct genesis_draft *draft, const struct profile *profile, const struct dsdn_genesis *genesis)
{
    uint8_t bytes[32 + PROFILE_NAME_CAP];
    size_t len = strlen(profile->name);
    *draft = (struct genesis_draft){.profile = profile, .genesis = *genesis};
    memcpy(bytes, genesis->hash, 32);
    memcpy(bytes + 32, profile->name, len);
    dsdn_tagged("dsdn/genesis-draft/1", bytes, 32 + len, draft->hash);
}

int genesis_check_protocol(uint64_t protocol, struct dsdn_error *error)
{
    if (!dsdn_protocol_is_outdated(protocol)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "a new network needs protocol %u.0.0 or later, because this release stores no new files on an older one",
                     (unsigned)(DSDN_PROTOCOL_OLDEST_FULL >> 32));
}

int genesis_draft_parse(struct genesis_draft *draft, const char *text, size_t len, struct dsdn_error *error)
{
    const char *end = len > FIRST_LEN && memcmp(text, first_words, FIRST_LEN) == 0 ? memchr(text, '\n', len) : NULL;
    const struct profile *profile;
    struct dsdn_genesis genesis;
    char name[PROFILE_NAME_CAP] = "";
    if (!end) return dsdn_fail(error, DSDN_E_FORMAT, "this is not a genesis draft; `dsdn-coordinator init --draft` writes one");
    size_t line = (size_t)(end - text);
    if (line - FIRST_LEN < sizeof name) memcpy(name, text + FIRST_LEN, line - FIRST_LEN);
    int rc = profile_find(name, &profile, error);
    if (!rc) rc = dsdn_genesis_parse(&genesis, end, len - line, error); /* with the newline, so that line numbers are right */
    if (rc) return rc;
    const struct dsdn_ev_genesis_declared *g = &genesis.event;
    rc = genesis_check_protocol(dsdn_genesis_version(g), error);
    if (!rc && (g->chain_profile != profile->chain_profile || !g->feature_level))
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "the draft's chain_profile or feature_level does not fit the profile %s", name);
    if (rc) {
        dsdn_genesis_free(&genesis);
        return rc;
    }
    genesis_draft_init(draft, profile, &genesis);
    return DSDN_OK;
}

int genesis_draft_load(struct genesis_draft *draft, const char *path, struct dsdn_error *error)
{
    uint8_t *text;
    size_t len;
    int rc = dsdn_typed_read(&dsdn_io_system, path, DSDN_GENESIS_MAX, &text, &len, error);
    if (rc) return rc;
    rc = genesis_draft_parse(draft, (const char *)text, len, error);
    free(text);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    return rc;
}

int genesis_check_path(const char *path, struct dsdn_error *error)
{
    if (dsdn_output_is_stdout(path) || access(path, F_OK) != 0) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_EXISTS, path, DSDN_NO_OFFSET, "a genesis file is never overwritten; remove the file first");
}

int genesis_save(const char *path, const struct dsdn_genesis *genesis, const struct profile *draft_of, struct dsdn_error *error)
{
    struct dsdn_text text;
    dsdn_text_init(&text, DSDN_GENESIS_MAX, 2);
    if (draft_of) dsdn_text_format(&text, "%s%s\n", first_words, draft_of->name);
    int rc = dsdn_genesis_write(genesis, &text, error);
    if (!rc) dsdn_text_line(&text);
    if (!rc) rc = dsdn_text_status(&text, error);
    if (!rc) rc = genesis_check_path(path, error);
    if (!rc) rc = dsdn_output_write_file(path, text.bytes, text.len, error);
    dsdn_text_free(&text);
    return rc;
}
