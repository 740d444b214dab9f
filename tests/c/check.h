// Assertions and helpers for the tests of the C API. A failed assertion ends the program.
#ifndef ASHLAR_TESTS_C_CHECK_H
#define ASHLAR_TESTS_C_CHECK_H

#include <ashlar/c.h>
#include <string.h>

// A string literal, which may hold zero bytes, as a pointer and a size.
#define BYTES(literal) (literal), sizeof(literal) - 1

#define CHECK(condition) check_true((condition), #condition, __FILE__, __LINE__)
#define RETURNS(status, call) check_status((status), (call), __FILE__, __LINE__)
#define OK(call) RETURNS(ASHLAR_OK, call)
#define INVALID(call) RETURNS(ASHLAR_INVALID_ARGUMENT, call)
#define MESSAGE_HAS(text) CHECK(strstr(ashlar_error_message(), text) != NULL)
#define EQUALS(expected, actual) check_text((expected), (actual), __FILE__, __LINE__)

// Runs a test on a new database, which the test must leave without handles.
#define RUN(test) run_test(test, #test)

void check_true(bool holds, const char* condition, const char* file, int line);
void check_status(ashlar_status expected, ashlar_status actual, const char* file, int line);
void check_text(const char* expected, const char* actual, const char* file, int line);
void run_test(void (*test)(ashlar_db* db), const char* name);

// These return a static buffer. The first two free their argument.
const char* take(char* text);
const char* drain(ashlar_cursor* cursor);  // "key=value key=value"
const char* contents(ashlar_db* db);

// Each test has its own working directory, with its database in this folder.
#define DATABASE "db"
ashlar_db* open_small(const char* path);

void run_key_tests(void);
void run_transaction_tests(void);
void run_document_tests(void);
void run_maintenance_tests(void);
void run_misuse_tests(void);
void run_property_tests(void);

#endif
