/* explain.c: `explain NAME` and `help`. */
#include "apps/replay/commands.h"

#include "log/genesis.h"
#include "log/kind.h"
#include "statemachine/row_json.h"
#include "statemachine/system.h"
#include "views/catalogues.h"
#include "views/column_kinds.h"
#include "statemachine/undo.h"

#include <strings.h>

static const struct {
    int code;
    const char *name;
} errors[] = {
#define X(number, name, exit_status, text, advice) {(number), #name},
    DSDN_ERROR_LIST(X)
#undef X
};
enum { ERROR_CNT = sizeof errors / sizeof errors[0] };

/* Each of these prints what it knows of the name and says whether that was anything. */
static bool explain_error(const char *name)
{
    int code = dsdn_error_find(name);
    if (code <= 0) return false;
    printf("%s: error %d, exit status %d\n  %s\n  %s\n", dsdn_error_name(code), code, dsdn_error_exit(code),
           dsdn_error_text(code), dsdn_error_advice(code));
    return true;
}

static bool explain_outcome(const char *name)
{
    int number = -1;
    for (int i = 0; i < DSDN_OUTCOME_CNT; i++)
        if (strcasecmp(dsdn_outcome_name((uint8_t)i), name) == 0) number = i;
    if (number < 0) return false;
    printf("%s: outcome %d of an event\n  %s\n", dsdn_outcome_name((uint8_t)number), number,
           dsdn_outcome_doc((uint8_t)number));
    return true;
}

static bool explain_code(const char *name)
{
    bool any = false;
    for (size_t c = 0; catalogues[c].catalogue; c++)
        for (const struct dsdn_code_name *code = NULL; (code = dsdn_code_next(catalogues[c].catalogue, code));) {
            if (strcasecmp(code->name, name) != 0) continue;
            printf("%s: code %u of outcome PRECONDITION, catalogue %s\n  %s\n", code->name, code->code,
                   catalogues[c].catalogue->name, code->doc);
            printf("  To list the events that had it: dsdn-replay inspect LOG --where 'code == %s'\n", code->name);
            any = true;
        }
    return any;
}

static bool explain_event(const char *name)
{
    bool any = false;
    for (size_t c = 0; catalogues[c].catalogue; c++) {
        int index = dsdn_event_named(catalogues[c].catalogue->events, name);
        if (index < 0) continue;
        const struct dsdn_event_desc *d = &catalogues[c].catalogue->events->events[index];
        printf("%s: event 0x%04X, version %u, family %s, catalogue %s\n  %s\n  author: %s\n", d->name,
               d->type, d->version, d->family, catalogues[c].catalogue->name, d->doc, d->author_doc);
        for (const struct dsdn_field *f = dsdn_event_fields(d); f->name; f++)
            printf("  %-20s %-9s %s\n", f->name, dsdn_kinds[f->kind].name, f->doc);
        any = true;
    }
    return any;
}

static void print_columns(const struct dsdn_table_desc *const *tables, const struct dsdn_table_desc *table)
{
    for (const struct dsdn_column *c = dsdn_table_columns(table); c->name; c++) {
        printf("  %-20s %-9s %s%s", c->name, column_kind_name(c->kind), c->key ? "(key) " : "", c->doc);
        if (c->kind == DSDN_COLUMN_ref || c->kind == DSDN_COLUMN_opt_ref || c->kind == DSDN_COLUMN_refs)
            printf(" (see table %s)", tables[c->target]->name);
        putchar('\n');
    }
}

static bool explain_table(const char *name)
{
    const struct dsdn_table_desc *tables[DSDN_STATE_TABLES_MAX];
    bool any = false;
    for (size_t c = 0; catalogues[c].catalogue; c++) {
        uint32_t cnt = dsdn_catalogue_tables(catalogues[c].catalogue, tables);
        for (uint32_t t = c ? DSDN_SYSTEM_TABLES : 0; t < cnt; t++) { /* all catalogues have the system's tables */
            if (dsdn_table_named(&tables[t], 1, name) < 0) continue;
            printf("%s: table 0x%04X, role %s, catalogue %s\n  %s\n", tables[t]->name, tables[t]->id, tables[t]->role_name,
                   catalogues[c].catalogue->name, tables[t]->doc);
            print_columns(tables, tables[t]);
            any = true;
        }
    }
    return any;
}

static bool explain_parameter(const char *name)
{
    const struct dsdn_parameter_desc *p = dsdn_parameter_find(name, strlen(name));
    if (!p) return false;
    printf("%s: parameter, %lld %s (development networks %lld; %lld to %lld)\n  %s\n", p->name,
           (long long)p->value, p->unit, (long long)p->devnet, (long long)p->least, (long long)p->most,
           p->doc);
    return true;
}

static void list_all(void)
{
    puts("errors:");
    for (size_t i = 0; i < ERROR_CNT; i++)
        printf("  %-18s exit %d  %s\n", errors[i].name, dsdn_error_exit(errors[i].code),
               dsdn_error_text(errors[i].code));
    puts("outcomes of events:");
    for (int i = 0; i < DSDN_OUTCOME_CNT; i++)
        printf("  %-18s %s\n", dsdn_outcome_name((uint8_t)i), dsdn_outcome_doc((uint8_t)i));
    puts("codes of PRECONDITION:");
    for (const struct dsdn_code_name *code = catalogue_default()->codes; code->name; code++)
        printf("  %-18s %s\n", code->name, code->doc);
}

int command_explain(void *self, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)self;
    static bool (*const kinds[])(const char *) = {explain_error, explain_outcome, explain_code, explain_event,
                                                  explain_parameter, explain_table};
    char name[128];
    bool any = false;
    if (!arguments->cnt) {
        list_all();
        return DSDN_OK;
    }
    /* As reports write it: PRECONDITION:NODE_UNKNOWN. */
    const char *typed = arguments->items[0], *colon = strchr(typed, ':');
    snprintf(name, sizeof name, "%s", colon && colon[1] ? colon + 1 : typed);
    bool refusal = false;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        bool known = kinds[i](name);
        refusal |=
            known && (kinds[i] == explain_outcome || kinds[i] == explain_code) && strcasecmp(name, "OK") != 0;
        any |= known;
    }
    if (any && refusal) puts("  To see why an event had this outcome: dsdn-replay why LOG --event BATCH.BUNDLE.EVENT");
    if (any) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "unknown name \"%.80s\"; `dsdn-replay explain` lists errors and codes", typed);
}
