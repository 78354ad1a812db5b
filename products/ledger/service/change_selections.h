/* change_selections.h: the parameter `select` of GET /changes, with which one stream serves several
 * selections (docs/reference/ledger-api.md).
 *
 * It is a JSON array.  Each entry names a table and a selection of its rows, or is empty to ask for the whole
 * message.  A batch's message is made in parts, one for each entry, so that a listener needs no more memory
 * for many selections than for one. */
#ifndef DSDN_LEDGER_SERVICE_CHANGE_SELECTIONS_H
#define DSDN_LEDGER_SERVICE_CHANGE_SELECTIONS_H

#include "log/json_value.h"
#include "log/source.h"
#include "products/ledger/service/change_files.h"
#include "views/lists/selection.h"

struct ledger;

struct change_selections {
    struct dsdn_json_document entries; /* root NULL: the request has no `select` */
    bool wants_whole;
    size_t parts_left; /* of the message that was begun */
};

/* Reads a selection that the stream can serve.  NOT_FOUND: no such table or index.  USAGE: another mistake.
 */
int change_selection_read(const struct ledger *l, const char *table, const struct selection_query *query,
                          struct selection *s, struct dsdn_error *error);

/* It fails likewise, and the message then begins with "selection N: ".  Free it after a failure too. */
int change_selections_parse(struct change_selections *all, const struct ledger *l, const char *text,
                            struct dsdn_error *error);
void change_selections_free(struct change_selections *all);

/* Both append a struct dsdn_view for each piece.  The second is called while parts are left. */
int change_selections_begin(struct change_selections *all, const struct change_file *file,
                            struct dsdn_buffer *pieces);
int change_selections_continue(struct change_selections *all, const struct ledger *l,
                               const struct change_file *file, struct dsdn_buffer *pieces);

#endif
