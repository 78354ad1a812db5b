/* fallback.h: opens a fallback DA layer, the quorum or the emergency store, behind the interface of da.h.
 *
 * Height h holds one blob: batch h - 1 of the log with its certificate, as "DSDC" (log/batch.h).  Its hash and its
 * commitment are the batch hash, and its proof is the certificate.  A post takes one bare batch and collects the members'
 * signatures; the certified batch is then delivered like any other, and must be read before the next post ends.
 *
 * Who may sign a batch follows from the log, which the layer reaches through struct dsdn_fallback_log.  For the same
 * reason the layer cannot verify what members send: the reader does, and reports false batches with dsdn_fallback_blame.
 * No operation waits. */
#ifndef DSDN_ADAPTERS_FALLBACK_H
#define DSDN_ADAPTERS_FALLBACK_H

#include "adapters/da.h"
#include "adapters/fallback/certify.h"
#include "adapters/fallback/layer.h"

#define DSDN_FALLBACK_NEXT UINT64_MAX /* as a sequence: the batch that comes next */

struct dsdn_fallback_log {
    const uint8_t *genesis; /* hash; must outlive the layer */
    /* The set that certifies a batch on a layer of this kind.  False: there is none. */
    bool (*signers)(void *self, enum dsdn_da_kind kind, uint64_t sequence, uint32_t *id, struct dsdn_signer_set *set);
    /* Writes the blob of an earlier batch for a member that lacks it.  False: it has no certificate here. */
    bool (*earlier)(void *self, uint64_t sequence, struct dsdn_buffer *out);
    /* Gets, during dsdn_da_next, each batch that arrives but is not the wanted one or has no certificate (an empty proof).
     * Its error is returned by that call. */
    int (*other)(void *self, enum dsdn_da_kind kind, const struct dsdn_da_height *height, struct dsdn_error *error);
    void *self;
};

/* name: as for layer_open.  Does not connect yet.  The first wanted height is 1. */
int dsdn_fallback_open(const char *name, const struct dsdn_fallback_log *log, struct dsdn_da **da, struct dsdn_error *error);

/* The functions below take only layers from dsdn_fallback_open. */

/* Members of a layer on standby are polled every 30 seconds, those of an active one four times a second.  share: members
 * are sent the batches below the wanted height that they lack. */
void dsdn_fallback_activate(struct dsdn_da *da, bool active, bool share);

/* The bare batch in a height of such a layer. */
struct dsdn_view dsdn_fallback_batch(const struct dsdn_da_height *height);
/* The height that was delivered last is from a post of this layer, so its certificate is already verified. */
bool dsdn_fallback_is_own(const struct dsdn_da *da);
/* The height that was delivered last is false; this is counted against the member that sent it. */
void dsdn_fallback_blame(struct dsdn_da *da, const char *why);

/* The lowest sequence, at least `from`, that a member lacks and `earlier` has no certificate for; UINT64_MAX: none. */
uint64_t dsdn_fallback_lacks(const struct dsdn_da *da, uint64_t from);
/* See dsdn_certify_petition. */
void dsdn_fallback_petition(struct dsdn_da *da, const struct dsdn_certify_petition *petition);

/* The members' addresses, and what was seen of each. */
struct layer *dsdn_fallback_members(const struct dsdn_da *da);
const struct dsdn_certify_member *dsdn_fallback_member(const struct dsdn_da *da, uint32_t member);
/* A member with this key answered its last request, and recently. */
bool dsdn_fallback_is_up(const struct dsdn_da *da, const uint8_t key[32]);

#endif
