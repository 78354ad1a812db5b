/* ledger_rows.c: GET /row and /rows, from the newest state (views/lists/row_answer.h).  A page by an index
 * walks that index.  Tables have no order by key, so the first such page after a batch sorts the table, and
 * later ones search that list.  The preconfirmed state changes with every turn, so there each page sorts, and
 * only a small table. */
#include "products/ledger/service/ledger.h"

enum { TABLE_NAME }; /* a parameter of the routes */

struct selection_query ledger_selection_query(const struct dsdn_request *r)
{
    return (struct selection_query){dsdn_request_query(r, "index"), dsdn_request_query(r, "prefix"),
                                    dsdn_request_query(r, "from"), dsdn_request_query(r, "to")};
}

int ledger_read_selection(const struct ledger *l, const char *table, const struct selection_query *query,
                          struct selection *s, struct dsdn_error *error)
{
    const struct dsdn_table *found = row_table_named(dsdn_follow_engine(l->seq.follow), table, error);
    return found ? selection_parse(found, query, s, error) : DSDN_E_NOT_FOUND;
}

/* The table on Celestia stands for the preconfirmed one, whose size cannot be read while a batch runs. */
bool ledger_reads_preconfirmed(const struct ledger *l, const struct dsdn_request *r)
{
    const struct page *page = &l->pages[r->route - l->routes];
    const bool is_page = strcmp(page->route.path, "/rows/{table}") == 0;
    const char *state = page->route.answer == ledger_serve_rows ? dsdn_request_query(r, "state") : NULL;
    if (!state || strcmp(state, "preconfirmed") != 0) return false;
    if (!is_page || dsdn_request_query(r, "index")) return true;
    const struct dsdn_table *table =
        row_table_named(dsdn_follow_engine(l->seq.follow), r->values[TABLE_NAME].text, NULL);
    return table && table->live_cnt <= LEDGER_SLICE_ROWS;
}

static struct row_orders *current_orders(struct ledger *l)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(l->seq.follow, &log);
    if (log.next != l->orders_next || log.rollbacks != l->orders_rollbacks) row_orders_forget(&l->orders);
    l->orders_next = log.next;
    l->orders_rollbacks = log.rollbacks;
    return &l->orders;
}

static int write_answer(struct ledger *l, const char *target, struct dsdn_text *t, struct dsdn_error *error)
{
    struct dsdn_engine *preconfirmed = l->reads_from;
    struct row_question q;
    int rc = row_question_parse(target, &q, error);
    if (!rc && preconfirmed) {
        struct row_orders own = {};
        rc = row_answer_write(t, preconfirmed, &q, &own, error);
        row_orders_forget(&own);
    } else if (!rc) {
        rc = row_answer_write(t, dsdn_follow_engine(l->seq.follow), &q, current_orders(l), error);
    }
    row_question_free(&q);
    return rc;
}

void ledger_serve_rows(void *self, struct dsdn_request *r)
{
    struct ledger *l = self;
    const struct dsdn_http_head *head = dsdn_request_head(r);
    const bool signs = l->seq.options->read_only;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_text t;
    if (!head) {
        dsdn_answer_error(r, 503, "UNAVAILABLE", "out of memory");
        return;
    }
    if (signs && !ledger_vouching_admit(l, r, head->target)) return;
    ledger_begin_answer(&t);
    ledger_write_stamp_of(l, l->reads_from, &t);
    if (signs) ledger_vouching_write_claim(l, head->target, &t);
    if (write_answer(l, head->target, &t, &why)) {
        dsdn_text_free(&t);
        ledger_answer_failure(l, r, &why);
        return;
    }
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    if (signs && !t.failed) ledger_vouching_sign(l, r, &t);
    dsdn_answer_text(r, 200, "application/json", &t);
}
