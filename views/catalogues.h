/* catalogues.h: the catalogues that the programs know, and which of them a log or a proof belongs to.
 *
 * To add a catalogue, add a row to the list in catalogues.c, or call catalogue_add at the start of a program.  Replay, proofs,
 * fixtures, the mirror and the dashboard's slider, events and table browser then work for it. */
#ifndef DSDN_VIEWS_CATALOGUES_H
#define DSDN_VIEWS_CATALOGUES_H

#include "log/genesis.h"
#include "statemachine/catalogue.h"

/* Groups of tables that have a dashboard page, views and explanations of their own. */
enum catalogue_page { CATALOGUE_STORAGE = 1, CATALOGUE_MONEY = 2, CATALOGUE_COMPUTING = 4, CATALOGUE_EXPLORER = 8 };

enum { CATALOGUE_VIEW_TABLES = 16 };

/* A dashboard page that a catalogue brings along (docs/reference/dashboard.md). */
struct catalogue_view {
    const char *name;   /* the script is served as NAME.js */
    const char *script; /* a JavaScript module that exports `title` and `show` */
    const char *tables[CATALOGUE_VIEW_TABLES]; /* `show` gets their rows at any batch; they must have no references */
    /* Whether `show` gets this row, given the quorum set at that batch.  NULL: it gets all. */
    bool (*wants)(const struct dsdn_table_desc *table, const void *row, uint32_t quorum_set);
};

/* The file that a catalogue was loaded from (catalogue_load.h). */
struct catalogue_module {
    const char *path;
    uint8_t hash[32]; /* SHA-256 of the file */
};

struct catalogue_entry {
    const struct dsdn_catalogue *catalogue;
    const char *profile;    /* the first bytes of the genesis field `profile`; "" matches every genesis */
    const char *network_id; /* NULL matches every genesis */
    const char *time_unit;  /* what a batch's time_ms counts, such as "anchor"; NULL: Unix milliseconds */
    unsigned pages;         /* bits of enum catalogue_page */
    const struct catalogue_view *view; /* NULL: none */
    const struct catalogue_module *module; /* NULL: it is linked in */
};

/* Ends with a NULL catalogue.  The first row is the default, for a genesis that matches no other row. */
extern const struct catalogue_entry *const catalogues;

/* Appends a row to the list, or replaces that of its catalogue.  Call it before any thread starts.  False: the list is full. */
bool catalogue_add(const struct catalogue_entry *entry);

const struct dsdn_catalogue *catalogue_default(void);

/* Returns the catalogue of the log that starts with this genesis.  Never NULL. */
const struct dsdn_catalogue *catalogue_of_genesis(const struct dsdn_genesis *genesis);
/* CATALOGUE: the genesis names a catalogue that is not in the list, so catalogue_of_genesis would return the wrong one.
 * USAGE: modules were loaded, and none is for this log. */
int catalogue_check(const struct dsdn_genesis *genesis, struct dsdn_error *error);
/* The same choice among the rows of any list. */
const struct catalogue_entry *catalogue_choose(const struct catalogue_entry *list,
                                               const struct dsdn_genesis *genesis);

/* Returns the catalogue that has the table of an encoded proof (statemachine/proof.h).  For a system table, an
 * unknown table or bytes that are not a proof, it returns the default.  The proof is not checked. */
const struct dsdn_catalogue *catalogue_of_proof(const uint8_t *proof, size_t len);

/* Returns the catalogue that the story in a directory names, or the default.  An unknown name is left for the story's parser. */
const struct dsdn_catalogue *catalogue_of_story(const char *directory);

/* For a catalogue that is not in the list, these return false and NULL. */
bool catalogue_has(const struct dsdn_catalogue *catalogue, enum catalogue_page page);
const char *catalogue_time_unit(const struct dsdn_catalogue *catalogue);
const struct catalogue_view *catalogue_view(const struct dsdn_catalogue *catalogue);
const struct catalogue_module *catalogue_module(const struct dsdn_catalogue *catalogue);

#endif
