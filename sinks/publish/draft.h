/* draft.h: a bundle in the making: events as JSON, until everybody whose signature stands inside them has signed, and then
 * their author.
 *
 * A draft is a JSON object that people can read, send to each other, and sign one after the other:
 *
 *     {"genesis": HEX, "author": HEX, "nonce": "1", "valid_until": "0",
 *      "events": [{"type": "UpgradeScheduled", "version": 1, "payload": {...}}]}
 *
 * For whoever writes one, signatures that are not there yet may be left out, `approvals` may be a list of keys in hex, and
 * `version` may be missing: then it is the newest that the protocol version given to dsdn_draft_read enables, or an
 * earlier one if the payload has none of the fields that were added since.  Embedded signatures cover author, nonce and
 * payload (docs/formats/wire.md), so these stay as they are once somebody has signed. */
#ifndef DSDN_SINKS_PUBLISH_DRAFT_H
#define DSDN_SINKS_PUBLISH_DRAFT_H

#include "log/json.h"
#include "log/sign.h"
#include "statemachine/catalogue.h"

#define DSDN_DRAFT_EVENTS_MAX 4096u
#define DSDN_DRAFT_TEXT_MAX   (16u << 20)

struct dsdn_draft {
    const struct dsdn_catalogue *catalogue;
    uint8_t genesis[32], author[32];
    uint64_t nonce, valid_until;
    struct dsdn_draft_event {
        uint32_t event; /* index in the catalogue */
        uint8_t version;
        uint8_t *payload; /* canonical, owned */
        uint32_t len;
    } *events;
    uint32_t event_cnt;
    bool was_list; /* it was read from an array of events, and not from a draft */
    const uint8_t *reference; /* the hash that dsdn_draft_seal adds after the events (log/reference.h); may be NULL */
};

/* dsdn_draft_read reads a draft; or one event, or an array of them: genesis, author, nonce and valid_until are then those
 * that *draft has already.  Catalogue is set by the caller.  MALFORMED or TOO_LARGE naming the event and field; free the
 * draft after a failure too. */
int dsdn_draft_read(struct dsdn_draft *draft, uint64_t protocol, const void *text, size_t len, struct dsdn_error *error);
void dsdn_draft_free(struct dsdn_draft *draft);
void dsdn_draft_write(const struct dsdn_draft *draft, struct dsdn_text *out);
/* The same without the end of the line, as a member of another object. */
void dsdn_draft_write_object(const struct dsdn_draft *draft, struct dsdn_text *out);

/* dsdn_draft_make_atomic appends a ledger's event Atomic, unless the draft has it.  USAGE for other catalogues. */
int dsdn_draft_make_atomic(struct dsdn_draft *draft, struct dsdn_error *error);

/* dsdn_draft_names: an event has a place for this key's signature.  dsdn_draft_missing is the first key, other than the author's,
 * whose signature is absent or wrong; NULL: none. */
bool dsdn_draft_names(const struct dsdn_draft *draft, const uint8_t key[32]);
const uint8_t *dsdn_draft_missing(const struct dsdn_draft *draft);

/* dsdn_draft_approve signs everywhere where this key's signature belongs into an event: its entry of a list of approvals, and
 * field X_sig when field X, X_id or X_key holds the key.  Returns how many places there are. */
uint32_t dsdn_draft_approve(struct dsdn_draft *draft, const struct dsdn_sign_key *key);

/* dsdn_draft_seal makes the bundle of kind 1 under the author's key: SIGNATURE, naming event and signer, as long as an embedded
 * signature is missing or wrong; AUTHORITY when the key is another one's.  *bundle is valid until the builder's next call. */
int dsdn_draft_seal(const struct dsdn_draft *draft, const struct dsdn_sign_key *key, struct dsdn_batch_builder *builder,
                    struct dsdn_view *bundle, struct dsdn_error *error);

#endif
