/* witness_util.h: a validator without sockets, for tests: its log, what it signed and the certificates that it keeps, beside
 * each other as on a disk. */
#ifndef DSDN_TESTS_WITNESS_UTIL_H
#define DSDN_TESTS_WITNESS_UTIL_H

#include "tests/support/follow_util.h"

#include "sinks/fallback/witness.h"

struct member {
    struct fol fol;
    const struct dsdn_sign_key *key;
    struct dsdn_shelf *shelf;
    struct dsdn_signer_file *signer;
    struct dsdn_witness *witness;
    const struct dsdn_io *io; /* for what it signs; NULL: the system's */
    size_t read_most;
    bool away, lies, no_heir, other_heir;
};

static inline bool member_heir(void *self, uint8_t key[32])
{
    const struct member *m = self;
    memcpy(key, m->fol.net->next.public_key, 32);
    key[0] ^= m->other_heir;
    return !m->no_heir;
}

/* The takeover behind a batch that operators agree to. */
static inline int net_takeover(struct net *n, int parent)
{
    return net_make(n, &(struct net_batch){
                           .parent = parent, .origin = n->nodes[parent].header.origin.height, .takeover = n->next.public_key});
}

static inline void member_start(struct member *m)
{
    const uint8_t *genesis = m->fol.net->genesis.hash;
    char path[8192];
    struct dsdn_signer_report report;
    snprintf(path, sizeof path, "%s/certificates", m->fol.dir.text);
    need(dsdn_shelf_open(&dsdn_io_system, path, genesis, &m->shelf, &error));
    snprintf(path, sizeof path, "%s/signed", m->fol.dir.text);
    struct dsdn_signer_options signer = {
        .io = m->io ? m->io : &dsdn_io_system, .path = path, .genesis = genesis, .key = m->key, .witness = true};
    need(dsdn_signer_open(&signer, &m->signer, &report, &error));
    struct dsdn_witness_options o = {.catalogue = &dsdn_catalogue,
                                     .genesis = genesis,
                                     .follow = m->fol.f,
                                     .shelf = m->shelf,
                                     .signer = m->signer,
                                     .key = m->key,
                                     .heir = member_heir,
                                     .self = m,
                                     .read_most = m->read_most};
    m->witness = dsdn_witness_new(&o);
    assert_non_null(m->witness);
}

static inline void member_stop(struct member *m)
{
    dsdn_witness_free(m->witness);
    dsdn_signer_close(m->signer);
    dsdn_shelf_close(m->shelf);
}

static inline void member_restart(struct member *m)
{
    member_stop(m);
    fol_restart(&m->fol);
    member_start(m);
}

#endif
