// Opens two accounts, moves money between them atomically, lists them and deletes them.
//   cc accounts.c $(pkg-config --cflags --libs decree) -o accounts
//   ./accounts ./data                     an embedded store
//   ./accounts decree://127.0.0.1:4740    a cluster
#include <decree/c.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// NOLINTBEGIN(modernize-use-nullptr, concurrency-mt-unsafe): this is C, with one thread.

#define TEXT(literal) literal, sizeof(literal) - 1

static decree_error_t* error;

static void check(int code) {
  if (code == DECREE_OK) return;
  fprintf(stderr, "%s\n", decree_error_message(error));
  decree_error_free(error);
  exit(1);
}

static void open_accounts(decree_t* db) {
  const decree_write_options_t options = {.struct_size = sizeof options, .flags = DECREE_IF_ABSENT};
  check(decree_put(db, TEXT("account/alice"), TEXT("100"), &options, NULL, &error));
  check(decree_put(db, TEXT("account/bob"), TEXT("0"), &options, NULL, &error));
  const int again = decree_put(db, TEXT("account/bob"), TEXT("999"), &options, NULL, NULL);
  printf("opening bob again: %s\n", decree_code_name(again));
}

// The transfer happens only if alice's account is still as it was read.
static void transfer(decree_t* db, int64_t amount) {
  decree_row_t* alice = NULL;
  check(decree_get(db, TEXT("account/alice"), NULL, &alice, &error));
  printf("alice has %s\n", alice->value);
  decree_write_options_t unchanged = {.struct_size = sizeof unchanged};
  unchanged.if_version = alice->version;
  decree_row_free(alice);

  decree_batch_t* batch = decree_batch_create();
  decree_batch_add(batch, TEXT("account/alice"), -amount, &unchanged);
  decree_batch_add(batch, TEXT("account/bob"), amount, NULL);
  decree_results_t* results = NULL;
  check(decree_batch_execute(db, batch, NULL, &results, &error));
  printf("alice has %s left\n", decree_results_at(results, 0)->value);
  decree_results_free(results);
  decree_batch_free(batch);
}

static void list_and_delete(decree_t* db) {
  decree_scan_options_t options = {.struct_size = sizeof options, .flags = DECREE_REVERSE};
  options.prefix = "account/";
  options.prefix_size = strlen(options.prefix);
  decree_iterator_t* rows = NULL;
  check(decree_scan(db, &options, &rows, &error));
  for (;;) {
    const decree_row_t* row = NULL;
    check(decree_iterator_next(rows, &row, &error));
    if (row == NULL) break;
    printf("%s = %s\n", row->key, row->value);
    check(decree_delete(db, row->key, row->key_size, NULL, NULL, &error));
  }
  decree_iterator_free(rows);
}

int main(int argc, char** argv) {
  if (argc != 2) {
    fprintf(stderr, "usage: accounts DIRECTORY | decree://HOST:PORT\n");
    return 2;
  }
  const char* const settings[] = {"workers=1", NULL};
  decree_t* db = NULL;
  check(strstr(argv[1], "://") != NULL ? decree_connect(argv[1], &db, &error)
                                       : decree_open(argv[1], settings, &db, &error));
  open_accounts(db);
  transfer(db, 30);
  list_and_delete(db);
  decree_close(db);
  return 0;
}

// NOLINTEND(modernize-use-nullptr, concurrency-mt-unsafe)
