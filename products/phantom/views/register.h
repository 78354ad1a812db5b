/* register.h: makes Phantom known to a program that reads logs (views/catalogues.h). */
#ifndef PHANTOM_VIEWS_REGISTER_H
#define PHANTOM_VIEWS_REGISTER_H

/* Adds the catalogue and its dashboard page to the list.  Call it at the start of main. */
void phantom_register(void);

#endif
