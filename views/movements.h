/* movements.h: a movement (statemachine/movements.h) in words and as cells. */
#ifndef DSDN_VIEWS_MOVEMENTS_H
#define DSDN_VIEWS_MOVEMENTS_H

#include "statemachine/movements.h"
#include "views/address.h"
#include "views/denomination.h"
#include "views/lists/records.h"
#include "views/tokens.h"

enum { MOVEMENT_NONE = -1, MOVEMENT_FIELDS = 23, HOLDER_CELLS = 3 };

/* Where in the log a movement happened. */
struct movement_place {
    const char
        *cause; /* the type of the event, the kind of the deadline, "transaction", "migration" or "start" */
    int64_t sequence, bundle, event; /* each may be MOVEMENT_NONE */
    uint64_t time_ms;
    struct denomination denomination; /* of the rules there */
    const uint8_t *transaction_id;    /* NULL: none; lives as long as the batch */
};

/* The engine has just applied the batch. */
struct movement_place movement_place(const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                                     const struct dsdn_movement *m);
/* The place of the balances that dsdn_books_open shows. */
struct movement_place movement_start(const struct dsdn_engine *e);

/* Writes base units with all their decimals, and returns `out`. */
const char *movement_amount(struct denomination denomination, uint64_t units, char out[CLI_TOKENS_LEN]);
/* Likewise for a sum of amounts, which can exceed 64 bits. */
enum { MOVEMENT_SUM_LEN = 48 };
const char *movement_sum(uint8_t decimals, dsdn_u128 units, char out[MOVEMENT_SUM_LEN]);

/* The table of a ledger's holder; NULL for any other holder. */
const struct dsdn_table_desc *holder_table(const struct dsdn_catalogue *catalogue,
                                           const struct dsdn_holder *holder);
/* Writes "treasury", "account KEY", "stake of OWNER (SUBJECT)", or for a ledger "TABLE.COLUMN:KEY". */
void holder_words(struct dsdn_text *text, const struct dsdn_catalogue *catalogue,
                  const struct dsdn_holder *holder);
/* Its kind, owner and subject. */
void holder_cells(struct dsdn_text *text, const struct dsdn_catalogue *catalogue,
                  const struct dsdn_holder *holder, struct dsdn_cell cells[HOLDER_CELLS]);
/* The value by which it joins a table of the state: a ledger's key, or else its subject or its owner. */
struct dsdn_cell holder_key_cell(struct dsdn_text *text, const struct dsdn_catalogue *catalogue,
                                 const struct dsdn_holder *holder);
/* The address of a DSDN account; NULL for any other holder. */
const char *holder_address(const struct dsdn_holder *holder, char out[ADDRESS_TEXT_LEN]);
/* Sequence, bundle, event and cause. */
void place_cells(struct dsdn_text *text, const struct movement_place *place, struct dsdn_cell cells[4]);

/* A movement as the row `id` of a table.  `text` is replaced. */
extern const struct field movement_fields[MOVEMENT_FIELDS];
void movement_cells(struct dsdn_text *text, const struct dsdn_catalogue *catalogue, uint64_t id,
                    const struct movement_place *place, const struct dsdn_movement *m,
                    struct dsdn_cell cells[MOVEMENT_FIELDS]);

#endif
