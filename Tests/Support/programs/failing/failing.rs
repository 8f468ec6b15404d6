// Fails in the way that its argument names. A comment marks the line that the supervisor has to point to.
use std::{env, fs::File, net::TcpListener, num::ParseIntError};

fn main() -> Result<(), ParseIntError> {
    let arguments: Vec<String> = env::args().collect();
    let address = format!("127.0.0.1:{}", env::var("PORT").unwrap());
    match arguments[1].as_str() {
        "panic" => panic!("no such account"), // panic
        "file" => drop(File::open("chain.json").unwrap()), // file
        "index" => println!("{}", arguments[7]), // index
        "assertion" => assert_eq!(arguments.len(), 7), // assertion
        "port" => drop([0, 1].map(|_| TcpListener::bind(&address).unwrap())), // port
        _ => drop("ten".parse::<u8>()?),
    }
    Ok(())
}
