cmake_minimum_required(VERSION 3.25)
project(ppn VERSION 0.3.0 LANGUAGES C DESCRIPTION "Private platform network")
string(APPEND PROJECT_VERSION "-dev") # until it is released; project() takes only numbers

option(PPN_SANITIZE "Build with AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
option(PPN_FUZZ "Build the libFuzzer targets (needs clang)" OFF)
option(PPN_COVERAGE "Instrument for coverage" OFF)
option(PPN_TESTS "Build the tests (needs Criterion)" ON)

include(GNUInstallDirs)
include(cmake/ppn.cmake)
if(PPN_TESTS)
    enable_testing()
endif()

foreach(folder base input wire gossip admission placement fleet ownership move replica lease wg vm transfer backup image host store os alert restic api node cli)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/src/${folder}/CMakeLists.txt)
        add_subdirectory(src/${folder})
    endif()
endforeach()

add_subdirectory(dist)

if(PPN_TESTS)
    foreach(folder unit cluster sim e2e machines)
        if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/tests/${folder}/CMakeLists.txt)
            add_subdirectory(tests/${folder})
        endif()
    endforeach()
endif()
if(PPN_FUZZ)
    add_subdirectory(tests/fuzz)
endif()
