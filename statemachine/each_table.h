/* each_table.h: goes once through the table list DSDN_TABLES_DEF (statemachine/declare_tables.h has its lines).  Define
 * before what the lines that matter shall become; all others are nothing, INDEX_LATE and INDEX_ASKED are an INDEX and COL_ADDED a COL, and
 * afterwards none is defined.  No include guard. */
#ifndef TABLE
#define TABLE(id, name, role, role_id, doc)
#endif
#ifndef KEY
#define KEY(kind, name, bytes, doc)
#endif
#ifndef COL
#define COL(kind, name, arg, doc)
#endif
#ifndef COL_ADDED
#define COL_ADDED(kind, name, arg, doc) COL(kind, name, arg, doc)
#endif
#ifndef COL_REFS
#define COL_REFS(table, name, max, doc)
#endif
#ifndef INDEX
#define INDEX(name, ...)
#endif
#ifndef INDEX_LATE
#define INDEX_LATE(name, ...) INDEX(name, __VA_ARGS__)
#endif
#ifndef INDEX_ASKED
#define INDEX_ASKED(name, ...) INDEX(name, __VA_ARGS__)
#endif
#ifndef GROUP
#define GROUP(name, owner, column)
#endif
#ifndef RING
#define RING(name, column, points)
#endif
#ifndef RING_SALT
#define RING_SALT(column)
#endif
#ifndef MOST
#define MOST(rows)
#endif
#ifndef END_TABLE
#define END_TABLE(name)
#endif
#include DSDN_TABLES_DEF
#undef TABLE
#undef KEY
#undef COL
#undef COL_ADDED
#undef COL_REFS
#undef INDEX
#undef INDEX_LATE
#undef INDEX_ASKED
#undef GROUP
#undef RING
#undef RING_SALT
#undef MOST
#undef END_TABLE
