/* init.c: dsdn-node init: a key, an empty store, and the event by which the node enters the registry. */
#include "products/network/node/private.h"

#include "log/private_dir.h"
#include "services/host/offer.h"
#include "log/key_file.h"
#include "log/typed.h"
#include "roles/dsdn.h"
#include "sinks/output/output.h"
#include "sinks/publish/registration.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct init {
    const struct node_options *o;
    struct node_registration *out;
    struct dsdn_genesis genesis;
    struct dsdn_buffer genesis_text;
    struct dsdn_sign_key node, operator;
    bool signs; /* the operator's key is there */
    uint8_t operator_id[32];
};

static int check(const struct node_options *o, const char *genesis, struct dsdn_error *error)
{
    if (!genesis || !o->zone || !o->address || !o->capacity_gb)
        return dsdn_fail(error, DSDN_E_USAGE, "init needs --genesis, --zone, --address and --capacity");
    if (o->post && !o->host.coordinator && !peering_has_settings(o->host.data))
        return dsdn_fail(error, DSDN_E_USAGE, "--post needs --coordinator, or a node that has joined a peer network");
    return DSDN_OK;
}

/* Who answers for the node: the key or id that was given; on development networks the node itself. */
static int find_operator(struct init *i, struct dsdn_error *error)
{
    const struct node_options *o = i->o;
    if (o->operator_key) {
        int rc = dsdn_key_file_load(o->operator_key, &i->operator, error);
        if (rc) return rc;
    } else if (o->operator_id) {
        return dsdn_typed_hex("--operator, a public key,", o->operator_id, strlen(o->operator_id),
                              i->operator_id, 32, error);
    } else if (i->genesis.event.chain_profile == DSDN_PROFILE_DEVNET) {
        i->operator= i->node;
    } else {
        return dsdn_fail(error, DSDN_E_USAGE, "a node needs an operator: pass --operator or --operator-key");
    }
    i->signs = true;
    memcpy(i->operator_id, i->operator.public_key, 32);
    return DSDN_OK;
}

/* A store belongs to one network, so the node could not start with another genesis. */
static int check_network(const struct init *i, const char *saved_path, struct dsdn_error *error)
{
    char store[4096];
    struct dsdn_genesis saved;
    if (node_path(i->o, "chunks/store.id", store, NULL) || access(store, F_OK) != 0) return DSDN_OK;
    if (dsdn_genesis_load(&saved, &dsdn_io_system, saved_path, NULL)) return DSDN_OK;
    bool same = dsdn_equal32(saved.hash, i->genesis.hash);
    dsdn_genesis_free(&saved);
    if (same) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_WRONG_GENESIS,
                     "%.200s is the genesis of another network; use another --data", saved_path);
}

static int make_directory(struct init *i, struct dsdn_error *error)
{
    char path[4096];
    int rc = dsdn_private_dir_make(i->o->host.data, error);
    if (!rc) rc = node_path(i->o, "genesis.json", path, error);
    if (!rc) rc = check_network(i, path, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, i->genesis_text.bytes, i->genesis_text.len, error);
    if (!rc) rc = node_path(i->o, "key", path, error);
    if (rc) return rc;
    rc = dsdn_key_file_load(path, &i->node, error);
    return rc == DSDN_E_NOT_FOUND ? dsdn_key_file_make(path, &i->node, error) : rc;
}

/* A store that is there stays: init can be repeated for another registration. */
static int make_store(const struct init *i, struct dsdn_error *error)
{
    char dir[4096];
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_chunks_options store = {.node = i->node.public_key, .genesis = i->genesis.hash};
    int rc = node_path(i->o, "chunks", dir, error);
    if (!rc) rc = dsdn_chunks_create(dir, &store, &why);
    if (rc && rc != DSDN_E_EXISTS && error && why.code) *error = why;
    return rc == DSDN_E_EXISTS ? DSDN_OK : rc;
}

static int make_draft(const struct init *i, struct dsdn_draft *d, struct dsdn_error *error)
{
    const struct dsdn_registration r = {.node = &i->node,
                                        .zone = i->o->zone,
                                        .address = i->o->address,
                                        .label = i->o->label,
                                        .capacity_gb = i->o->capacity_gb,
                                        .datacenter = i->o->datacenter};
    *d = (struct dsdn_draft){.catalogue = &dsdn_catalogue, .nonce = i->o->nonce};
    memcpy(d->genesis, i->genesis.hash, 32);
    memcpy(d->author, i->operator_id, 32);
    return dsdn_registration_write(&r, dsdn_genesis_version(&i->genesis.event), clock_time(), d, error);
}

static int write_output(const struct init *i, const void *bytes, size_t len, struct dsdn_error *error)
{
    struct node_registration *out = i->out;
    memcpy(out->node, i->node.public_key, 32);
    memcpy(out->genesis, i->genesis.hash, 32);
    out->is_signed = i->signs;
    int rc = i->o->output ? DSDN_OK : node_path(i->o, "registration", out->path, error);
    if (i->o->output) (void)snprintf(out->path, sizeof out->path, "%s", i->o->output);
    return rc ? rc : dsdn_output_write_file(i->o->output ? i->o->output : out->path, bytes, len, error);
}

/* Only the node has the log and the peers, so without a coordinator's URL it submits the transaction. */
static int post_or_queue(const struct init *i, struct dsdn_view bundle, struct dsdn_error *error)
{
    char path[4096];
    if (i->o->host.coordinator) return post_bundle(i->o->host.coordinator, bundle, error);
    i->out->is_queued = true;
    int rc = node_path(i->o, ENROL_QUEUED, path, error);
    return rc ? rc : dsdn_io_write_file(&dsdn_io_system, path, bundle.bytes, bundle.len, error);
}

static int say(const struct init *i, const struct dsdn_draft *d, struct dsdn_error *error)
{
    if (!i->signs) {
        struct dsdn_text t;
        if (i->o->post)
            return dsdn_fail(error, DSDN_E_USAGE, "--post needs --operator-key: the transaction is not signed");
        dsdn_text_init(&t, 1 << 20, 2);
        dsdn_draft_write(d, &t);
        int rc = dsdn_text_status(&t, error);
        if (!rc) rc = write_output(i, t.bytes, t.len, error);
        dsdn_text_free(&t);
        return rc;
    }
    struct dsdn_view bundle;
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    if (!builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a bundle");
    int rc = dsdn_draft_seal(d, &i->operator, builder, &bundle, error);
    if (!rc && i->o->post) rc = post_or_queue(i, bundle, error);
    if (!rc) rc = write_output(i, bundle.bytes, bundle.len, error);
    dsdn_batch_builder_free(builder);
    return rc;
}

int node_init(const struct node_options *options, struct node_registration *out, struct dsdn_error *error)
{
    struct init i = {.o = options, .out = out};
    struct dsdn_draft draft = {.event_cnt = 0};
    char own[4096];
    const char *genesis = options->host.genesis;
    out->is_queued = false;
    if (!genesis && peering_has_settings(options->host.data) && !node_path(options, "genesis.json", own, NULL) && access(own, F_OK) == 0) genesis = own;
    int rc = check(i.o, genesis, error);
    if (!rc) rc = offer_genesis(genesis, i.o->genesis_hash, &i.genesis_text, &i.genesis, error);
    if (rc) return rc;
    rc = make_directory(&i, error);
    dsdn_buffer_free(&i.genesis_text);
    if (!rc) rc = make_store(&i, error); /* at once: `run` takes a directory without a store for a missing disk */
    if (!rc) rc = find_operator(&i, error);
    if (!rc) rc = make_draft(&i, &draft, error);
    if (!rc) rc = say(&i, &draft, error);
    dsdn_draft_free(&draft);
    dsdn_genesis_free(&i.genesis);
    dsdn_sign_wipe(&i.node);
    dsdn_sign_wipe(&i.operator);
    return rc;
}
